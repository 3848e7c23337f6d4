# A whole configuration of Prometheus. Each machine needs metrics_listen=ADDRESS:9680 in its fleet.conf.
# The rules expect one job per cluster, whose name begins with "fleet".
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - alerts.yml

scrape_configs:
  - job_name: fleet
    static_configs:
      - targets: ["10.0.0.1:9680", "10.0.0.2:9680", "10.0.0.3:9680"]
