apiVersion: v1
kind: Service
metadata:
  name: {{ include "millrace.name" . }}
  labels: {{- include "millrace.labels" . | nindent 4 }}
  annotations: {{- toYaml .Values.service.annotations | nindent 4 }}
spec:
  type: {{ .Values.service.type }}
  selector: {{- include "millrace.selector" . | nindent 4 }}
  ports:
    - {name: redis, port: 6379, targetPort: redis}
    - {name: http, port: 8379, targetPort: http}
    {{- if (.Values.sentinel).enabled }}
    - {name: sentinel, port: 26379, targetPort: sentinel}
    {{- end }}
---
# Gives each node a stable DNS name. The name must resolve before the node is ready, because a node must reach the others to become ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "millrace.name" . }}-nodes
  labels: {{- include "millrace.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "millrace.selector" . | nindent 4 }}
  ports:
    - {name: redis, port: 6379, targetPort: redis}
    - {name: nodes, port: 7379, targetPort: nodes}
    - {name: http, port: 8379, targetPort: http}
    {{- if (.Values.sentinel).enabled }}
    - {name: sentinel, port: 26379, targetPort: sentinel}
    {{- end }}
