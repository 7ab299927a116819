{{- $name := include "millrace.name" . }}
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
      imagePullSecrets: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
      {{- end }}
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
          image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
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
            - {name: data, mountPath: /data}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.storage.size }}
