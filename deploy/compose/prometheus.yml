# Prometheus for compose.yaml. ../prometheus.yml explains the settings.
rule_files:
  - alerts.yml

scrape_configs:
  - job_name: quire
    scrape_interval: 2s
    scrape_timeout: 1s
    static_configs:
      - targets: ["broker-1:9601", "broker-2:9601", "broker-3:9601"]
        labels:
          cluster: compose
