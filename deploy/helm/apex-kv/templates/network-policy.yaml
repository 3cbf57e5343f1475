{{- if .Values.networkPolicy.enabled -}}
{{- $name := include "apex-kv.name" . -}}
{{- $nodes := include "apex-kv.selector" (list . "apex-kv") -}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {{- include "apex-kv.metadata" (list . "" "apex-kv") | nindent 2 }}
spec:
  podSelector:
    matchLabels: {{- $nodes | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{ port: 7001 }, { port: 8001, protocol: UDP }, { port: 9001 }]
      from:
        - podSelector:
            matchLabels: {{- $nodes | nindent 14 }}
    - ports: [{ port: 7001 }, { port: 9001 }]
      from:
        {{- range list "kv-hook" "kv-backup" "kv-standby" }}
        - podSelector:
            matchLabels: {{- include "apex-kv.selector" (list $ .) | nindent 14 }}
        {{- end }}
    - ports: [{ port: 7001 }]
      from:
        - podSelector:
            matchLabels: { {{ $name }}-client: "true" }
        {{- with .Values.networkPolicy.clients }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    {{- with .Values.networkPolicy.http }}
    - ports: [{ port: 9001 }]
      from: {{- toYaml . | nindent 8 }}
    {{- end }}
{{- if .Values.backup.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {{- include "apex-kv.metadata" (list . "-backup" "kv-backup") | nindent 2 }}
spec:
  podSelector:
    matchLabels: {{- include "apex-kv.selector" (list . "kv-backup") | nindent 6 }}
  policyTypes: [Ingress]
  {{- with .Values.networkPolicy.http }}
  ingress:
    - ports: [{ port: 9101 }]
      from: {{- toYaml . | nindent 8 }}
  {{- end }}
{{- end }}
{{- end }}
