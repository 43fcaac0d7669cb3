apiVersion: 1
providers:
  - name: quire
    type: file
    options:
      path: /etc/grafana/dashboards
