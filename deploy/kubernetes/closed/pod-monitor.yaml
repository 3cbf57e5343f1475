# ../pod-monitor.yaml for pods that require TLS and a login.
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: apex-kv
  labels: &labels
    app.kubernetes.io/name: apex-kv
spec:
  selector:
    matchLabels: *labels
  podMetricsEndpoints:
    - port: http
      interval: 15s
      scheme: https
      tlsConfig:
        # Prometheus dials a pod's address, which no certificate has.
        serverName: apex-kv
        ca:
          secret: { name: apex-kv-tls, key: ca.crt }
      basicAuth:
        username: { name: apex-kv-prometheus, key: username }
        password: { name: apex-kv-prometheus, key: password }
      relabelings:
        - sourceLabels: [__meta_kubernetes_pod_name]
          targetLabel: instance
