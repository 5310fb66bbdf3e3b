{{- if .Values.serviceMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ .Release.Name }}
  labels: {{ merge (include "themisdb.labels" . | fromYaml) .Values.serviceMonitor.labels | toJson }}
spec:
  selector:
    matchLabels: {{- include "themisdb.nodeLabels" . | nindent 6 }}
  endpoints:
    - port: https
      scheme: https
      authorization:
        credentials:
          name: {{ required "serviceMonitor.keySecret is required" .Values.serviceMonitor.keySecret }}
          key: key
      tlsConfig:
        ca:
          secret: { name: {{ include "themisdb.caSecret" . }}, key: root.crt }
      relabelings:
        # A node accepts requests only for the names in its certificate.
        - sourceLabels: [__meta_kubernetes_pod_name]
          targetLabel: __address__
          replacement: ${1}.{{ include "themisdb.peerDomain" . }}:8080
        # The alert rules apply to the jobs whose names start with "themisdb".
        - targetLabel: job
          replacement: themisdb-{{ .Release.Namespace }}-{{ .Release.Name }}
{{- end }}
