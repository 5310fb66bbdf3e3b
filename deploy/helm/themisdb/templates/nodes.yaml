{{- $variables := dict
  "backupCredentials" "THEMIS_BACKUP_CREDENTIALS_FILE"
  "backupPassphrase" "THEMIS_BACKUP_PASSPHRASE_FILE"
  "encryptionKeys" "THEMIS_ENCRYPTION_KEYS"
  "auditAuthorization" "THEMIS_AUDIT_AUTHORIZATION_FILE" }}
{{- $env := list (dict "name" "NODE_COMPILE_CACHE" "value" "/tmp/compiled") }}
{{- $volumes := .Values.extraVolumes }}
{{- $mounts := .Values.extraVolumeMounts }}
{{- range $purpose, $secret := .Values.secrets }}
{{- if $secret }}
{{- $name := kebabcase $purpose }}
{{- $env = append $env (dict "name" (get $variables $purpose) "value" (printf "/secrets/%s/value" $name)) }}
{{- $volumes = append $volumes (dict "name" $name "secret" (dict "secretName" $secret "defaultMode" 0440)) }}
{{- $mounts = append $mounts (dict "name" $name "mountPath" (printf "/secrets/%s" $name) "readOnly" true) }}
{{- end }}
{{- end }}
{{- with .Values.backup.target }}
{{- $env = append $env (dict "name" "THEMIS_BACKUP_TARGET" "value" .) }}
{{- end }}
{{- with .Values.backup.volumeClaim }}
{{- $volumes = append $volumes (dict "name" "backups" "persistentVolumeClaim" (dict "claimName" .)) }}
{{- $mounts = append $mounts (dict "name" "backups" "mountPath" "/backups") }}
{{- end }}
{{- /* The oldest cluster version beside which this release runs. A chart without the annotation had version 1. */}}
{{- $oldest := 2 }}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name }}
{{- $version := dig "metadata" "annotations" "themisdb/cluster-version" "1" $running | int }}
{{- if and (lt $version $oldest) (gt (dig "status" "replicas" 0 $running | int) 0) }}
{{- fail (printf "this upgrade cannot roll, because the releases cannot run side by side: take a backup, run kubectl scale statefulset/%s --replicas=0, wait until the pods are gone, and repeat this command with --no-hooks" .Release.Name) }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}
  annotations: { themisdb/cluster-version: "2" }
  labels: {{- include "themisdb.labels" . | nindent 4 }}
spec:
  serviceName: {{ .Release.Name }}-peers
  replicas: {{ .Values.replicas }}
  ordinals: { start: 1 }
  # No node becomes ready without a majority, so the pods must start together. Updates still proceed one by one.
  podManagementPolicy: Parallel
  minReadySeconds: 5
  selector:
    matchLabels: {{- include "themisdb.nodeLabels" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "themisdb.nodeLabels" . | nindent 8 }}
      annotations: {{ merge (dict "checksum/config" (include "themisdb.config" . | sha256sum)) .Values.podAnnotations | toJson }}
    spec:
      {{- include "themisdb.pod" . | nindent 6 }}
      # The node takes up to 15 s to hand over, 30 s to finish its requests, and up to 60 s for a checkpoint.
      terminationGracePeriodSeconds: 120
      topologySpreadConstraints:
        {{- range list "topology.kubernetes.io/zone" "kubernetes.io/hostname" }}
        - topologyKey: {{ . }}
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "themisdb.nodeLabels" $ | nindent 14 }}
        {{- end }}
      {{- if .Values.requireSeparateMachines }}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {{- include "themisdb.nodeLabels" . | nindent 18 }}
      {{- end }}
      initContainers:
        {{- if .Values.certManager.issuerRef }}
        - name: certificate
          {{- include "themisdb.copyCertificate" (list . "until copy; do sleep 2; done") | nindent 10 }}
        {{- else }}
        - name: certificate
          {{- include "themisdb.container" . | nindent 10 }}
          {{- include "themisdb.commandResources" . | nindent 10 }}
          args: [issue-certificate, --config, /config/themis.json, --ca, /ca]
          volumeMounts:
            - { name: config, mountPath: /config, readOnly: true }
            - { name: ca, mountPath: /ca, readOnly: true }
            - { name: certs, mountPath: /certs }
        {{- end }}
      containers:
        - name: themisdb
          {{- include "themisdb.container" . | nindent 10 }}
          args: [start, --config, /config/themis.json]
          env: {{ concat $env .Values.extraEnv | toJson }}
          resources: {{ toJson .Values.resources }}
          ports:
            - { name: https, containerPort: 8080 }
            - { name: peers, containerPort: 7080 }
          {{- include "themisdb.probes" . | nindent 10 }}
          volumeMounts:
            - { name: config, mountPath: /config, readOnly: true }
            - { name: certs, mountPath: /certs, readOnly: true }
            - { name: data, mountPath: /data }
            - { name: tmp, mountPath: /tmp }
            {{- range $mounts }}
            - {{ toJson . }}
            {{- end }}
        {{- if .Values.certManager.issuerRef }}
        # The server loads a renewed certificate without a restart.
        - name: renewal
          {{- include "themisdb.copyCertificate" (list . "trap exit TERM; while copy; do sleep 60 & wait; done") | nindent 10 }}
        {{- end }}
      volumes:
        {{- include "themisdb.volumes" . | nindent 8 }}
        - name: tmp
          emptyDir: {}
        {{- range $volumes }}
        - {{ toJson . }}
        {{- end }}
        {{- if .Values.certManager.issuerRef }}
        # The list does not depend on `replicas`, so scaling restarts no node.
        - name: issued
          projected:
            defaultMode: 0440
            sources:
              {{- range untilStep 1 (int (add1 .Values.certManager.nodesMax)) 1 }}
              {{- $pod := printf "%s-%d" $.Release.Name . }}
              - secret:
                  name: {{ $pod }}-tls
                  optional: true
                  items: [{ key: tls.crt, path: {{ $pod }}/node.crt }, { key: tls.key, path: {{ $pod }}/node.key }]
              {{- end }}
        {{- end }}
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        {{- if .Values.regions }}
        # No such class exists. A pod without its claim from claims.yaml waits, instead of starting in any region.
        storageClassName: themisdb-claim-is-missing
        {{- else if .Values.storage.className }}
        storageClassName: {{ .Values.storage.className }}
        {{- end }}
        resources:
          requests: { storage: {{ .Values.storage.size }} }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "themisdb.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "themisdb.nodeLabels" . | nindent 6 }}
