# Scrapes every replica of the three services. Compose's DNS has an A record for each, so it also finds scaled services.
global:
  scrape_interval: 10s
  evaluation_interval: 15s

rule_files:
  - alerts.yml

scrape_configs:
  - job_name: aggregator
    metrics_path: /prometheus
    dns_sd_configs:
      - names: [aggregator]
        type: A
        port: 8084
        refresh_interval: 10s

  - job_name: pruning-service
    metrics_path: /prometheus
    dns_sd_configs:
      - names: [pruning-service]
        type: A
        port: 8084
        refresh_interval: 10s

  - job_name: agent
    metrics_path: /prometheus
    dns_sd_configs:
      - names: [agent]
        type: A
        port: 8084
        refresh_interval: 10s
