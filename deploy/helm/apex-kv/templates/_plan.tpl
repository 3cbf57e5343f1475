{{/* The argument of `kv kubernetes`. src/cli/kubernetes/plan.ts describes its fields. */}}
{{- define "apex-kv.plan" -}}
{{- $name := include "apex-kv.name" . -}}
format: 1
name: {{ quote $name }}
namespace: {{ quote .Release.Namespace }}
selector: app.kubernetes.io/name=apex-kv,app.kubernetes.io/instance={{ $name }}
replicas: {{ .Values.replicas }}
volumeBytes: {{ mul (include "apex-kv.mib" .Values.storage.size) 1048576 }}
waitSeconds: {{ .Values.hooks.waitSeconds }}
tls:
  source: {{ if .Values.tls.existingSecret }}existing{{ else if .Values.tls.certManager.issuerRef }}cert-manager{{ else }}generated{{ end }}
  secret: {{ include "apex-kv.tlsSecret" . | quote }}
  hosts: {{ include "apex-kv.hosts" . }}
admin:
  isGenerated: {{ not .Values.admin.existingSecret }}
  secret: {{ include "apex-kv.adminSecret" . | quote }}
  key: {{ quote .Values.admin.key }}
users: [
  {{- if .Values.monitoring.podMonitor }}{ name: prometheus, secret: {{ $name }}-prometheus, mayBackUp: false },{{ end }}
  {{- if .Values.backup.enabled }}{ name: backup, secret: {{ $name }}-backup, mayBackUp: true }{{ end }}]
settings:
  {{- with .Values.quota }}
  quota: {{ include "apex-kv.mib" . }}MiB
  {{- end }}
  groups: {{ quote .Values.groups }}
  {{- range $setting, $value := .Values.settings }}
  {{ $setting }}: {{ include "apex-kv.setting" $value | quote }}
  {{- end }}
{{- end }}

{{/* A setting as kv reads it. YAML turns on and off into booleans. */}}
{{- define "apex-kv.setting" -}}
{{- if kindIs "bool" . }}{{ ternary "on" "off" . }}{{ else if kindIs "string" . }}{{ . }}{{ else }}{{ toJson . }}{{ end -}}
{{- end }}
