{{- if not .Values.existingSecret }}
{{- $old := (lookup "v1" "Secret" .Release.Namespace (include "millrace.name" .)).data | default dict }}
{{- $secrets := dict "password" .Values.password "cluster-secret" .Values.clusterSecret }}
{{- with .Values.clusterSecretAlternate }}
{{- $_ := set $secrets "cluster-secret-alternate" . }}
{{- end }}
{{- if (.Values.sentinel).enabled }}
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
  {{ $key }}: {{ if $given }}{{ $given | toString | b64enc }}{{ else }}{{ index $old $key | default (randAlphaNum 32 | b64enc) }}{{ end }}
  {{- end }}
{{- end }}
