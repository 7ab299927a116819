{{- if not .Values.existingSecret }}
{{- include "millrace.requireString" (list . "password" "password" .Values.password) }}
{{- include "millrace.requireString" (list . "clusterSecret" "cluster-secret" .Values.clusterSecret) }}
{{- include "millrace.requireString" (list . "clusterSecretAlternate" "cluster-secret-alternate" .Values.clusterSecretAlternate) }}
{{- $old := (lookup "v1" "Secret" .Release.Namespace (include "millrace.name" .)).data | default dict }}
{{- $secrets := dict "password" .Values.password "cluster-secret" .Values.clusterSecret }}
{{- with .Values.clusterSecretAlternate }}
{{- $_ := set $secrets "cluster-secret-alternate" . }}
{{- end }}
{{- if (.Values.sentinel).enabled }}
{{- include "millrace.requireString" (list . "sentinel.password" "sentinel-password" .Values.sentinel.password) }}
{{- $_ := set $secrets "sentinel-password" .Values.sentinel.password }}
{{- end }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "millrace.name" . }}
  labels: {{- include "millrace.labels" . | nindent 4 }}
{{- /* With cluster access, even an empty list is an object. */}}
{{- if and (lt (len (compact (values $secrets))) (len $secrets)) (not (lookup "v1" "Secret" .Release.Namespace "")) }}
# Without cluster access, each rendering generates other secrets, which must not replace those in use. Set existingSecret.
immutable: true
{{- end }}
data:
  {{- range $key, $given := $secrets }}
  {{ $key }}: {{ if $given }}{{ $given | b64enc }}{{ else }}{{ index $old $key | default (randAlphaNum 32 | b64enc) }}{{ end }}
  {{- end }}
{{- end }}
