{{- /* A pod runs where its volume is, so the storage class of each claim takes its node to the right region. */}}
{{- if .Values.regions }}
{{- range until (int .Values.replicas) }}
{{- $place := index $.Values.regions (mod . (len $.Values.regions)) }}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-{{ $.Release.Name }}-{{ add1 . }}
  labels: {{- include "themisdb.nodeLabels" $ | nindent 4 }}
  annotations: { helm.sh/resource-policy: keep }
spec:
  accessModes: [ReadWriteOnce]
  storageClassName: {{ get $.Values.storage.classNames $place | required (printf "regions has %s, so storage.classNames.%s must name a storage class whose volumes are there" $place $place) | quote }}
  resources:
    requests: { storage: {{ $.Values.storage.size }} }
{{- end }}
{{- end }}
