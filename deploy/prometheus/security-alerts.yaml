# Alerts for a secured cluster. Name this file under rule_files in prometheus.yml.
groups:
  - name: themisdb-security
    rules:
      - alert: CertificateExpiringSoon
        expr: themis_certificate_expiry_days < 30
        labels: { severity: warning }
        annotations:
          summary: The certificate of node {{ $labels.node }} expires within 30 days. Renew it.
      - alert: CertificateAboutToExpire
        expr: themis_certificate_expiry_days < 3
        labels: { severity: critical }
        annotations:
          summary: Node {{ $labels.node }} is cut off within three days unless its certificate is renewed.
      - alert: CertificateRevoked
        expr: sum(increase(themis_pki_events_total{event="CERTIFICATE_REVOKED"}[15m])) > 0
        labels: { severity: critical }
        annotations:
          summary: A certificate was revoked. The audit log says which, and by whom.
      - alert: KeysDestroyed
        expr: sum(increase(themis_pki_events_total{event="KEY_DESTROYED"}[15m])) > 0
        labels: { severity: critical }
        annotations:
          summary: Somebody ordered the keys of a namespace to be destroyed.
      - alert: OrderRefused
        expr: sum(increase(themis_pki_events_total{event=~"SIGNATURE_FAILED|CAPABILITY_DENIED"}[15m])) > 0
        labels: { severity: warning }
        annotations:
          summary: Somebody tried to change the cluster with a signature that does not count.
      - alert: CertificatesRefused
        expr: increase(themis_pki_events_total{event="MTLS_CONNECTION_FAILED"}[5m]) > 20
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} keeps refusing certificates. The audit log has the addresses.'
      - alert: PasswordsGuessed
        expr: sum(increase(themis_pki_events_total{event="LOGIN_FAILED"}[15m])) > 15
        labels: { severity: warning }
        annotations:
          summary: Many passwords were wrong. The audit log has the names and addresses.
      - alert: AuditLogNotSent
        expr: themis_audit_unsent_entries > 100
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} cannot send its audit log. Its own log says why.'
