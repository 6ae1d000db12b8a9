# The same as prometheus.yaml for the pods of kubernetes.yaml, wherever Prometheus runs in
# the Kubernetes cluster.
rule_files: [prometheus-alerts.yaml]

scrape_configs:
  - job_name: kgs
    scrape_interval: 15s
    scheme: https
    tls_config:
      ca_file: kgs-ca.crt
      server_name: localhost # pods are scraped by address, which is in no certificate
    authorization:
      credentials_file: kgs.token
    kubernetes_sd_configs:
      - role: pod
        namespaces: {names: [kgs]} # only one cluster's: pods of the same name would share their series
        selectors: [{role: pod, label: app=kgs}]
    relabel_configs:
      - {source_labels: [__meta_kubernetes_pod_container_port_name], regex: http, action: keep}
      - {source_labels: [__meta_kubernetes_pod_name], target_label: instance}
