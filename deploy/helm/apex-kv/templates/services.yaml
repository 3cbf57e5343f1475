{{- $selector := include "apex-kv.selector" (list . "apex-kv") -}}
apiVersion: v1
kind: Service
metadata: {{- include "apex-kv.metadata" (list . "-peers" "apex-kv") | nindent 2 }}
spec:
  clusterIP: None
  # No node is ready before the cluster forms, and it forms only if the names resolve.
  publishNotReadyAddresses: true
  selector: {{- $selector | nindent 4 }}
  ports:
    - { name: client, port: 7001 }
    - { name: gossip, port: 8001, protocol: UDP }
    - { name: http, port: 9001 }
---
apiVersion: v1
kind: Service
metadata: {{- include "apex-kv.metadata" (list . "" "apex-kv") | nindent 2 }}
  {{- with .Values.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector: {{- $selector | nindent 4 }}
  ports:
    - { name: client, port: 7001 }
