{{- with .Values.backup }}
{{- if and .target (not (hasPrefix "s3://" .target)) (not (and .volumeClaim (hasPrefix "/backups/" .target))) }}
{{- fail "backup.target must begin with s3://, or else with /backups/ if backup.volumeClaim is set" }}
{{- end }}
{{- if .every }}
{{- $_ := required "backup.every needs backup.target" .target }}
{{- $urls := list }}
{{- range list 1 2 3 }}
{{- $urls = append $urls (printf "https://%s-%d.%s:8080" $.Release.Name . (include "themisdb.peerDomain" $)) }}
{{- end }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $.Release.Name }}-backup-schedule
  labels: {{- include "themisdb.labels" $ | nindent 4 }}
  annotations:
    helm.sh/hook: post-install,post-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  # Without `--wait`, the first attempts can precede the start of the nodes.
  backoffLimit: 8
  {{- include "themisdb.operatorPod" (list $ "backup" "schedule" "--every" .every "--full-every" .fullEvery "--keep" .keep "--url" (join "," $urls)) | nindent 2 }}
{{- end }}
{{- end }}
