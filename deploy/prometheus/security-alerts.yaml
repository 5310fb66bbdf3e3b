# Alerts for a secured cluster. List this file under rule_files in prometheus.yml.
groups:
  - name: themisdb-security
    rules:
      - alert: CertificateExpiringSoon
        expr: min by (node) (themis_certificate_expiry_days) < 30
        labels: { severity: warning }
        annotations:
          summary: The certificate of node {{ $labels.node }} expires within 30 days. Renew it.
      - alert: CertificateAboutToExpire
        expr: min by (node) (themis_certificate_expiry_days) < 3
        labels: { severity: critical }
        annotations:
          summary: Node {{ $labels.node }} will be disconnected within three days unless its certificate is renewed.
      - alert: CertificateRevoked
        expr: sum(increase(themis_pki_events_total{event="CERTIFICATE_REVOKED"}[15m])) > 0
        labels: { severity: critical }
        annotations:
          summary: A certificate was revoked. The audit log records which one, and who revoked it.
      - alert: KeysDestroyed
        expr: sum(increase(themis_pki_events_total{event="KEY_DESTROYED"}[15m])) > 0
        labels: { severity: critical }
        annotations:
          summary: Destruction of a namespace's encryption keys was requested.
      - alert: SignedRequestRejected
        expr: sum(increase(themis_pki_events_total{event=~"SIGNATURE_FAILED|CAPABILITY_DENIED"}[15m])) > 0
        labels: { severity: warning }
        annotations:
          summary: A request to change the cluster had an invalid or unauthorized signature.
      - alert: CertificatesRefused
        expr: increase(themis_pki_events_total{event="MTLS_CONNECTION_FAILED"}[5m]) > 20
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} keeps refusing certificates. The audit log has the addresses.'
      - alert: PasswordsGuessed
        expr: sum(increase(themis_pki_events_total{event="LOGIN_FAILED"}[15m])) > 15
        labels: { severity: warning }
        annotations:
          summary: Many logins have failed. The audit log has the names and addresses.
      - alert: AuditLogNotSent
        expr: themis_audit_unsent_entries > 100
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} cannot send its audit log. See the server log for the reason.'
