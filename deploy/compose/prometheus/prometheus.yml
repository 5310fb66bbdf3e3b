# The configuration of Prometheus in monitoring.yaml.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - /rules/alerts.yaml
  - /rules/security-alerts.yaml

scrape_configs:
  - job_name: themisdb
    scheme: https
    tls_config: { ca_file: /themisdb/root.crt }
    authorization: { credentials_file: /themisdb/key }
    static_configs:
      - targets: ['node1:8080', 'node2:8080', 'node3:8080']
