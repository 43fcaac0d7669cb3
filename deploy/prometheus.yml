# Prometheus for a cluster of Quire: prometheus --config.file=prometheus.yml
# Change `targets` to the `http.listen` addresses of your machines. For brokers with TLS and logins, also enable the three lines above them.

rule_files:
  - alerts.yml

# Without an Alertmanager, alerts show only in Prometheus and Grafana.
# alerting:
#   alertmanagers:
#     - static_configs: [{ targets: ["localhost:9093"] }]

scrape_configs:
  - job_name: quire # the alerts and the dashboard expect this name
    # A dead broker shows after at most 4 seconds: the interval, the timeout, and a second until the alerts are evaluated.
    # With thousands of topics, 10s saves disk space in Prometheus.
    scrape_interval: 2s
    scrape_timeout: 1s
    # The first broker of a machine also answers for the others of `processes`, and names their instances.
    metrics_path: /machine/metrics
    honor_labels: true
    # For brokers with TLS and logins, as `quire init` sets them up. The token is that of a user who may describe the cluster.
    # scheme: https
    # tls_config: { ca_file: ca.crt }
    # authorization: { credentials_file: quire-token }
    static_configs:
      - targets:
          - broker-1.example:9601
          - broker-2.example:9601
          - broker-3.example:9601
        labels:
          cluster: production # any name; one Prometheus can watch several clusters
    # Instead of `static_configs`: a file that may change at any time, or a host name that stands for all brokers.
    # file_sd_configs: [{ files: [brokers.yml] }]
    # dns_sd_configs: [{ names: [quire.example], type: A, port: 9601 }]
