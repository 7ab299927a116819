{{- define "millrace.name" -}}
{{- if contains "millrace" .Release.Name }}{{ .Release.Name }}{{ else }}{{ .Release.Name }}-millrace{{ end }}
{{- end }}

{{- define "millrace.selector" -}}
app.kubernetes.io/name: millrace
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- define "millrace.labels" -}}
{{ include "millrace.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ .Chart.Name }}-{{ .Chart.Version }}
{{- end }}

{{- define "millrace.secret" -}}
{{ .Values.existingSecret | default (include "millrace.name" .) }}
{{- end }}

{{- /* The peer addresses. They are DNS names, so they remain valid when a pod's IP address changes. */ -}}
{{- define "millrace.join" -}}
{{- $name := include "millrace.name" . }}
{{- range $i := until (int .Values.replicas) }}{{ if $i }},{{ end }}{{ $name }}-{{ $i }}.{{ $name }}-nodes:7379{{ end }}
{{- end }}

{{- /* The nodes and the restore pod share the next three definitions. */ -}}
{{- define "millrace.pod" -}}
# The environment variables that Kubernetes sets for each Service in the namespace could be mistaken for Millrace settings.
enableServiceLinks: false
terminationGracePeriodSeconds: 60
securityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{- with .Values.imagePullSecrets }}
imagePullSecrets: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{- define "millrace.container" -}}
image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{- define "millrace.claim" -}}
accessModes: [ReadWriteOnce]
{{- with .Values.storage.className }}
storageClassName: {{ . }}
{{- end }}
resources:
  requests:
    storage: {{ .Values.storage.size }}
{{- end }}

{{- /* The prefix of the PVC names: data, data2, data3, ... */ -}}
{{- define "millrace.volume" -}}
data{{ if gt (int .Values.storage.generation) 1 }}{{ int .Values.storage.generation }}{{ end }}
{{- end }}

{{- /*
Fails for a secret that is not a string, because Helm has already changed its text.
The arguments are the root context, the value's name, its key in the Secret, and the value.
*/ -}}
{{- define "millrace.requireString" -}}
{{- $root := index . 0 }}
{{- $name := index . 1 }}
{{- $key := index . 2 }}
{{- $value := index . 3 }}
{{- if not (or (kindIs "string" $value) (kindIs "invalid" $value)) }}
{{- fail (join "\n" (list
  (printf "%s must be a string: Helm rewrites numbers and booleans, so that 10000000 becomes 1e+07." $name)
  "For a new cluster, put the value in quotes, or use --set-string."
  "For a running cluster, quote the text that its Secret holds instead, or the secret in use would change. To print it:"
  (printf "  kubectl -n %s get secret %s -o jsonpath='{.data.%s}' | base64 -d" $root.Release.Namespace (include "millrace.secret" $root) $key))) }}
{{- end }}
{{- end }}
