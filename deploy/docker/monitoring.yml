# Adds to docker-compose.yml: Prometheus on http://localhost:9090, and Grafana on
# http://localhost:3000.
#
#   docker compose -f docker-compose.yml -f deploy/docker/monitoring.yml up

services:
  prometheus:
    extends: {file: deploy/docker/common.yml, service: third-party}
    image: prom/prometheus:v3.5.0
    user: "65534:65534"
    command:
      - --config.file=/etc/prometheus/prometheus.yml
      - --storage.tsdb.path=/prometheus
      - --storage.tsdb.retention.time=15d
      - --storage.tsdb.retention.size=4GB
    ports: ["127.0.0.1:${COPPICE_PROMETHEUS_PORT:-9090}:9090"]
    volumes:
      - ./deploy/docker/observe/prometheus.yml:/etc/prometheus/prometheus.yml:ro
      - ./deploy/charts/coppice/files/alerts.yml:/etc/prometheus/alerts.yml:ro
      - prometheus:/prometheus
    mem_limit: 512m
    cpus: 1
    healthcheck:
      test: ["CMD", "wget", "-q", "-O", "/dev/null", "http://127.0.0.1:9090/-/ready"]

  grafana:
    extends: {file: deploy/docker/common.yml, service: third-party}
    image: grafana/grafana:12.1.1
    user: "472:0"
    environment:
      # Anybody on this machine may view the dashboard. Only the administrator may change it, in a
      # copy.
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_AUTH_ANONYMOUS_ORG_ROLE: Viewer
      GF_SECURITY_ADMIN_PASSWORD: ${COPPICE_GRAFANA_PASSWORD:-coppice}
      GF_ANALYTICS_REPORTING_ENABLED: "false"
      GF_ANALYTICS_CHECK_FOR_UPDATES: "false"
      GF_ANALYTICS_CHECK_FOR_PLUGIN_UPDATES: "false"
      GF_PLUGINS_PREINSTALL_DISABLED: "true"
      GF_LOG_MODE: console
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /var/lib/coppice-dashboards/coppice.json
    ports: ["127.0.0.1:${COPPICE_GRAFANA_PORT:-3000}:3000"]
    volumes:
      - ./deploy/docker/observe/grafana/provisioning:/etc/grafana/provisioning:ro
      - ./deploy/docker/observe/grafana/dashboards:/var/lib/coppice-dashboards:ro
      - grafana:/var/lib/grafana
    mem_limit: 512m
    cpus: 1
    depends_on:
      prometheus: {condition: service_healthy}
    healthcheck:
      test: ["CMD", "wget", "-q", "-O", "/dev/null", "http://127.0.0.1:3000/api/health"]

volumes:
  prometheus:
  grafana:
