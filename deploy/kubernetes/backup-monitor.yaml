# Scrapes the pod of backup.yaml with the Prometheus Operator. Add the labels that the
# podMonitorSelector of your Prometheus asks for.
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: kv-backup
  labels: &labels
    app.kubernetes.io/name: kv-backup
spec:
  selector:
    matchLabels: *labels
  podMetricsEndpoints:
    - port: metrics
      interval: 15s
      relabelings:
        # The alerts take a job with apex-kv in its name for a cluster, and a namespace may have that name.
        - { targetLabel: job, replacement: kv-backup }
        # The archive keeps its name when its pod is replaced.
        - { sourceLabels: [__meta_kubernetes_namespace], targetLabel: instance }
