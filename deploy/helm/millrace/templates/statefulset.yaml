{{- $name := include "millrace.name" . }}
{{- $volume := include "millrace.volume" . }}
{{- if not (.Values.restore).enabled }}
{{- with lookup "v1" "Pod" .Release.Namespace (printf "%s-restore" $name) }}
{{- if and (ne .status.phase "Succeeded") (eq (index .spec.volumes 0).name $volume) }}
{{- fail (printf "the restore has not succeeded, so the nodes would start empty: see kubectl logs %s-restore" $name) }}
{{- end }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- include "millrace.labels" . | nindent 4 }}
spec:
  serviceName: {{ $name }}-nodes
  replicas: {{ .Values.replicas }}
  # All pods start at once, because a new cluster forms only when its nodes reach each other. Updates still roll one pod at a time.
  podManagementPolicy: Parallel
  minReadySeconds: 10
  selector:
    matchLabels: {{- include "millrace.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "millrace.labels" . | nindent 8 }}
      annotations: {{- toYaml .Values.podAnnotations | nindent 8 }}
    spec:
      {{- include "millrace.pod" . | nindent 6 }}
      affinity:
        {{- if .Values.affinity }}
        {{- toYaml .Values.affinity | nindent 8 }}
        {{- else }}
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{- include "millrace.selector" . | nindent 20 }}
        {{- end }}
      containers:
        - name: millrace
          {{- include "millrace.container" . | nindent 10 }}
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - {name: MILLRACE_CLUSTER_ADDR, value: ":7379"}
            - {name: MILLRACE_CLUSTER_ADVERTISE, value: "$(POD_NAME).{{ $name }}-nodes:7379"}
            - {name: MILLRACE_JOIN, value: {{ include "millrace.join" . | quote }}}
            - name: MILLRACE_REQUIREPASS
              valueFrom: {secretKeyRef: {name: {{ include "millrace.secret" . }}, key: password}}
            - name: MILLRACE_CLUSTER_SECRET
              valueFrom: {secretKeyRef: {name: {{ include "millrace.secret" . }}, key: cluster-secret}}
            - name: MILLRACE_CLUSTER_SECRET_ALTERNATE
              valueFrom: {secretKeyRef: {name: {{ include "millrace.secret" . }}, key: cluster-secret-alternate, optional: true}}
            {{- with .Values.tokenSecret }}
            - name: MILLRACE_HTTP_TOKEN_KEY
              valueFrom: {secretKeyRef: {name: {{ . | quote }}, key: http-token-key}}
            - name: MILLRACE_HTTP_TOKEN_KEY_ALTERNATE
              valueFrom: {secretKeyRef: {name: {{ . | quote }}, key: http-token-key-alternate, optional: true}}
            {{- end }}
            {{- if ne $volume "data" }}
            # Restored volumes keep their data in this subdirectory.
            - {name: MILLRACE_DIR, value: /data/node}
            {{- if not (hasKey .Values.settings "require-data") }}
            # After a failed restore, the nodes must not create an empty cluster.
            - {name: MILLRACE_REQUIRE_DATA, value: "yes"}
            {{- end }}
            {{- end }}
            {{- if (.Values.sentinel).enabled }}
            - {name: MILLRACE_SENTINEL_ADDR, value: ":26379"}
            - {name: MILLRACE_SENTINEL_NAME, value: {{ .Values.sentinel.name | default "mymaster" | quote }}}
            - name: MILLRACE_SENTINEL_PASSWORD
              valueFrom: {secretKeyRef: {name: {{ include "millrace.secret" . }}, key: sentinel-password}}
            {{- if not (hasKey .Values.settings "client-advertise") }}
            # Sentinel clients connect to this name, so it must also resolve in other namespaces.
            - {name: MILLRACE_CLIENT_ADVERTISE, value: "$(POD_NAME).{{ $name }}-nodes.{{ .Release.Namespace }}.svc:6379"}
            {{- end }}
            {{- end }}
            {{- range $setting, $value := .Values.settings }}
            - {name: MILLRACE_{{ $setting | upper | replace "-" "_" }}, value: {{ if kindIs "float64" $value }}{{ $value | int64 | quote }}{{ else }}{{ $value | toString | quote }}{{ end }}}
            {{- end }}
          ports:
            - {name: redis, containerPort: 6379}
            - {name: nodes, containerPort: 7379}
            - {name: http, containerPort: 8379}
            {{- if (.Values.sentinel).enabled }}
            - {name: sentinel, containerPort: 26379}
            {{- end }}
          # At startup a node loads its whole state, and may have to wait for the other nodes.
          startupProbe:
            httpGet: {path: /healthz, port: http}
            periodSeconds: 5
            failureThreshold: 720
          livenessProbe:
            httpGet: {path: /healthz, port: http}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            periodSeconds: 5
            timeoutSeconds: 3
          lifecycle:
            # Wait until the Services stop routing clients here. On SIGTERM, the node transfers leadership, drains its commands and exits.
            preStop: {sleep: {seconds: 5}}
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - {name: {{ $volume }}, mountPath: /data}
            - {name: tmp, mountPath: /tmp} # for millrace import and export
      volumes:
        - {name: tmp, emptyDir: {}}
  volumeClaimTemplates:
    - metadata:
        name: {{ $volume }}
      spec:
        {{- include "millrace.claim" . | nindent 8 }}
{{- end }}
