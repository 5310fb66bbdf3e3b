{{- with .Values.certManager.issuerRef }}
{{- if $.Values.routers.replicas }}
{{- fail "routers need the certificate authority of the chart, because cert-manager cannot restrict a certificate to the role router" }}
{{- end }}
{{- if gt (int $.Values.replicas) (int $.Values.certManager.nodesMax) }}
{{- fail "replicas exceeds certManager.nodesMax; raise that value first" }}
{{- end }}
{{- $config := include "themisdb.config" $ | fromJson }}
{{- range $node := untilStep 1 (int (add1 $.Values.replicas)) 1 }}
{{- $name := printf "%s-%d" $.Release.Name $node }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}
  labels: {{- include "themisdb.labels" $ | nindent 4 }}
spec:
  secretName: {{ $name }}-tls
  issuerRef: {{ toJson $.Values.certManager.issuerRef }}
  commonName: {{ $name }}
  uris: ['urn:themis:node:{{ get $config "cluster.id" }}:{{ $node }}']
  dnsNames: {{ concat (list (printf "%s.%s" $name (include "themisdb.peerDomain" $)) "localhost") $config.hosts | toJson }}
  ipAddresses: [127.0.0.1]
  usages: [digital signature, server auth, client auth]
  privateKey: { algorithm: ECDSA, size: 256, rotationPolicy: Always }
{{- end }}
{{- end }}
