global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  # These rules keep the label job, so give each cluster a job of its own. To write the file:
  #   node -e "import('coxswain/monitor').then((m) => console.log(m.prometheusRules({ by: ['job'] })))" >alerts.yml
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
      - targets: ["a.internal:7480", "b.internal:7480", "c.internal:7480"]
