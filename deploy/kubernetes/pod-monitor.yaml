# Scrapes the pods of apex-kv.yaml, ready or not, with the Prometheus Operator. The job is named
# NAMESPACE/apex-kv. Add the labels that the podMonitorSelector of your Prometheus asks for.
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
      relabelings:
        # A pod keeps its name when its address changes.
        - sourceLabels: [__meta_kubernetes_pod_name]
          targetLabel: instance
