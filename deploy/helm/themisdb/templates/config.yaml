apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "themisdb.labels" . | nindent 4 }}
data:
  themis.json: |
    {{- set (include "themisdb.config" . | fromJson) "cluster.join" .Values.join | toPrettyJson | nindent 4 }}
  router.json: |
    {{- include "themisdb.routerConfig" . | fromJson | toPrettyJson | nindent 4 }}
