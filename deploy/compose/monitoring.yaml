# Adds Prometheus and Grafana to three-nodes.yaml. See docs/how-to/deploy.md.
#
#   docker compose --file deploy/compose/three-nodes.yaml --file deploy/compose/monitoring.yaml up --detach
services:
  # Creates the user and the API key with which Prometheus reads the metrics.
  monitor-key:
    image: ${THEMISDB_IMAGE:-themisdb}
    read_only: true
    cap_drop: [ALL]
    environment: { THEMIS_CERTS: /certs }
    entrypoint:
      - sh
      - -ec
      - |
        cp /certs/root.crt /data/
        test -s /data/key && exit
        themisdb user list | grep -qw prometheus || themisdb user add prometheus --role monitor --namespace '*' >/dev/null
        themisdb key add --user prometheus >/data/key
    healthcheck: { disable: true }
    depends_on:
      node1: { condition: service_healthy }
    volumes:
      - monitor-key:/data
      - { type: volume, source: certs, target: /certs, read_only: true, volume: { subpath: themis/admin } }

  prometheus:
    image: prom/prometheus:v3.5.0
    restart: unless-stopped
    ports: ['127.0.0.1:9090:9090']
    depends_on:
      monitor-key: { condition: service_completed_successfully }
    volumes:
      - ./prometheus:/etc/prometheus:ro
      - ../prometheus:/rules:ro
      - monitor-key:/themisdb:ro
      - prometheus:/prometheus

  grafana:
    image: grafana/grafana:12.1.0
    restart: unless-stopped
    ports: ['127.0.0.1:3000:3000']
    volumes:
      - ./grafana:/etc/grafana/provisioning:ro
      - ../grafana:/dashboards:ro
      - grafana:/var/lib/grafana

volumes:
  monitor-key:
  prometheus:
  grafana:
