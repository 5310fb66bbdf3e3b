apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "themisdb.labels" . | nindent 4 }}
  annotations: {{ toJson .Values.service.annotations }}
spec:
  type: {{ .Values.service.type }}
  selector: {{- include "themisdb.nodeLabels" . | nindent 4 }}
  ports:
    - { name: https, port: 8080, targetPort: https }
---
# Gives each node a stable host name. Nodes must find each other before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-peers
  labels: {{- include "themisdb.nodeLabels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "themisdb.nodeLabels" . | nindent 4 }}
  ports:
    - { name: https, port: 8080, targetPort: https }
    - { name: peers, port: 7080, targetPort: peers }
