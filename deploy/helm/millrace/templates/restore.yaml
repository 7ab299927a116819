{{- if (.Values.restore).enabled }}
{{- $name := include "millrace.name" . }}
{{- $volume := include "millrace.volume" . }}
{{- $restore := .Values.restore }}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- if or (eq $volume "data") (and $running (eq (index $running.spec.volumeClaimTemplates 0).metadata.name $volume)) }}
{{- fail "a restore needs new volumes: increase storage.generation" }}
{{- end }}
{{- if and $running $running.spec.replicas }}
{{- fail (printf "stop the nodes before a restore: kubectl scale statefulset %s --replicas 0" $name) }}
{{- end }}
{{- if not (or $restore.from $restore.claims) }}
{{- fail "a restore needs a source: set restore.claims or restore.from" }}
{{- end }}
# The StatefulSet finds this claim by its name. Helm must not delete it when the restore ends.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ $volume }}-{{ $name }}-0
  labels: {{- include "millrace.labels" . | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
spec:
  {{- include "millrace.claim" . | nindent 2 }}
---
# It lacks the nodes' labels, so that no Service selects it.
apiVersion: v1
kind: Pod
metadata:
  name: {{ $name }}-restore
spec:
  restartPolicy: Never
  {{- include "millrace.pod" . | nindent 2 }}
  {{- with .Values.affinity }}
  affinity: {{- toYaml . | nindent 4 }}
  {{- end }}
  containers:
    - name: restore
      {{- include "millrace.container" . | nindent 6 }}
      args:
        {{- if $restore.from }}
        - restore
        - {{ $restore.from | quote }}
        - --dir=/data/node
        {{- else }}
        - recover
        {{- range $restore.claims }}
        - --dir=/old/{{ . }}{{ if regexMatch "^data[0-9]+-" . }}/node{{ end }}
        {{- end }}
        - --to=/data/node
        {{- end }}
        {{- range $restore.args }}
        - {{ . | quote }}
        {{- end }}
      {{- if eq (toString $restore.from) "-" }}
      stdin: true
      stdinOnce: true
      {{- end }}
      {{- with $restore.secret }}
      envFrom: [{secretRef: {name: {{ . | quote }}}}]
      {{- end }}
      resources: {{- toYaml .Values.resources | nindent 8 }}
      volumeMounts:
        - {name: {{ $volume }}, mountPath: /data}
        - {name: tmp, mountPath: /tmp}
        {{- range $i, $claim := $restore.claims }}
        - {name: old-{{ $i }}, mountPath: /old/{{ $claim }}, readOnly: true}
        {{- end }}
        {{- if $restore.secret }}
        - {name: secret, mountPath: /secret, readOnly: true}
        {{- end }}
  volumes:
    - {name: {{ $volume }}, persistentVolumeClaim: {claimName: {{ $volume }}-{{ $name }}-0}}
    - {name: tmp, emptyDir: {}}
    {{- range $i, $claim := $restore.claims }}
    - {name: old-{{ $i }}, persistentVolumeClaim: {claimName: {{ $claim }}}}
    {{- end }}
    {{- with $restore.secret }}
    - {name: secret, secret: {secretName: {{ . | quote }}}}
    {{- end }}
{{- end }}
