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
Warns of a secret that is not a string. Its rendering must stay as it is, because running clusters use the result.
The arguments are the root context, the value's name, its key in the Secret, and the value.
*/ -}}
{{- define "millrace.warnIfUnquoted" -}}
{{- $root := index . 0 }}
{{- $name := index . 1 }}
{{- $key := index . 2 }}
{{- $value := index . 3 }}
{{- if not (or (kindIs "string" $value) (kindIs "invalid" $value)) }}

WARNING: {{ $name }} was read as a number or a boolean, so the Secret may hold other text than you wrote: 10000000 becomes 1e+07.
Do not just add quotes, which would change the secret that is in use. Print what the Secret holds:

  kubectl -n {{ $root.Release.Namespace }} get secret {{ include "millrace.secret" $root }} -o jsonpath='{.data.{{ $key }}}' | base64 -d

Set {{ $name }} to that text, in quotes or with --set-string. Then rotate it; see docs/run/kubernetes.md.
{{- end }}
{{- end }}
