global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  # A copy of node_modules/coxswain/dist/monitor/alerts.yml
  - /etc/coxswain/alerts.yml

scrape_configs:
  - job_name: coxswain
    scheme: https
    tls_config:
      ca_file: /etc/coxswain/ca.pem
    authorization:
      credentials_file: /etc/coxswain/prometheus.token
    # /metrics describes one member, so Prometheus does not go through nginx.
    static_configs:
      - targets: ['a.internal:7480', 'b.internal:7480', 'c.internal:7480']
