# For a Prometheus in Kubernetes without the Operator. Its service account must be able to list and
# watch pods. The pods of each namespace become the job NAMESPACE/apex-kv.
rule_files: [alerts.yml]
scrape_configs:
  - job_name: apex-kv
    scrape_interval: 15s
    # For pods that require TLS and a login:
    # scheme: https
    # tls_config: { ca_file: apex-kv-ca.crt, server_name: apex-kv }
    # basic_auth: { username: prometheus, password_file: apex-kv.password }
    kubernetes_sd_configs:
      - role: pod
        selectors:
          - { role: pod, label: app.kubernetes.io/name=apex-kv }
    relabel_configs:
      - { source_labels: [__meta_kubernetes_pod_container_port_name], regex: http, action: keep }
      - { source_labels: [__meta_kubernetes_namespace], replacement: $1/apex-kv, target_label: job }
      # A pod keeps its name when its address changes.
      - { source_labels: [__meta_kubernetes_pod_name], target_label: instance }
