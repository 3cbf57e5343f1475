{{- $name := include "apex-kv.name" . -}}
{{- define "apex-kv.monitorMetadata" -}}
{{- $labels := (first .).Values.monitoring.labels | default dict -}}
{{- mergeOverwrite (include "apex-kv.metadata" . | fromYaml) (dict "labels" $labels) | toYaml -}}
{{- end }}
{{- if .Values.monitoring.podMonitor }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata: {{- include "apex-kv.monitorMetadata" (list . "" "apex-kv") | nindent 2 }}
spec:
  selector:
    matchLabels: {{- include "apex-kv.selector" (list . "apex-kv") | nindent 6 }}
  podMetricsEndpoints:
    - port: http
      interval: 15s
      scheme: https
      tlsConfig:
        # Prometheus dials a pod's address, which no certificate has.
        serverName: {{ $name }}
        ca:
          secret: { name: {{ include "apex-kv.tlsSecret" . | quote }}, key: ca.crt }
      basicAuth:
        username: { name: {{ $name }}-prometheus, key: username }
        password: { name: {{ $name }}-prometheus, key: password }
      relabelings:
        # A pod keeps its name when its address changes.
        - { sourceLabels: [__meta_kubernetes_pod_name], targetLabel: instance }
        {{- if not (contains "apex-kv" $name) }}
        # The alerts look for apex-kv in the job's name.
        - { targetLabel: job, replacement: {{ .Release.Namespace }}/{{ $name }}/apex-kv }
        {{- end }}
{{- if .Values.backup.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata: {{- include "apex-kv.monitorMetadata" (list . "-backup" "kv-backup") | nindent 2 }}
spec:
  selector:
    matchLabels: {{- include "apex-kv.selector" (list . "kv-backup") | nindent 6 }}
  podMetricsEndpoints:
    - port: metrics
      interval: 15s
      relabelings:
        # The alerts take a job with apex-kv in its name for a cluster.
        - { targetLabel: job, replacement: kv-backup }
        # The archive keeps its name when its pod is replaced.
        - { targetLabel: instance, replacement: {{ .Release.Namespace }}/{{ $name }} }
{{- end }}
{{- end }}
{{- if .Values.monitoring.alerts }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata: {{- include "apex-kv.monitorMetadata" (list . "" "apex-kv") | nindent 2 }}
spec: {{- .Files.Get "alerts.yml" | nindent 2 }}
{{- end }}
