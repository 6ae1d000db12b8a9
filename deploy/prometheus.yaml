# Prometheus' configuration for a cluster with TLS and tokens. Put it into /etc/prometheus
# with prometheus-alerts.yaml, the ca.crt of 'kgs tls init' as kgs-ca.crt, and the token
# that 'kgs token create --role monitor --name prometheus' prints as kgs.token.
rule_files: [prometheus-alerts.yaml]

scrape_configs:
  - job_name: kgs # the alerts and the dashboard expect this name
    scrape_interval: 15s # Grafana assumes this; if you change it, change it in the data source too
    scheme: https
    tls_config:
      ca_file: kgs-ca.crt
      server_name: localhost # for which every certificate of 'kgs tls init' is valid
    authorization:
      credentials_file: kgs.token
    static_configs:
      - targets: ["10.0.0.1:8080", "10.0.0.2:8080", "10.0.0.3:8080"]
