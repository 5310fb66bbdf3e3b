{{- /* With --reuse-values, a value that the installed chart did not have is missing. */}}
{{- $hasHook := dig "upgradeHook" true .Values.AsMap }}
{{- if $hasHook }}
# Stops an upgrade while a node is down, and drains and removes the surplus nodes before their pods are deleted.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .Release.Name }}-drain
  labels: {{- include "themisdb.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-upgrade,pre-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec: {{- include "themisdb.scaleJob" (list . "--shrink-only" "--timeout" "60") | nindent 2 }}
---
{{- end }}
# Adds the new nodes. It cannot be a hook: with --wait, Helm runs hooks only after all pods are ready, and a new pod
# becomes ready only after it has been added.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .Release.Name }}-join-{{ .Release.Revision }}
  labels: {{- include "themisdb.labels" . | nindent 4 }}
  {{- if not $hasHook }}
  # Under Argo CD the revision is always 1, and a job cannot be changed.
  annotations:
    argocd.argoproj.io/sync-options: Force=true,Replace=true
  {{- end }}
spec: {{- include "themisdb.scaleJob" (list .) | nindent 2 }}
