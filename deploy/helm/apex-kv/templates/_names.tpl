{{- define "apex-kv.name" -}}
{{- $usual := contains "apex-kv" .Release.Name | ternary .Release.Name (print .Release.Name "-apex-kv") -}}
{{- .Values.fullnameOverride | default $usual -}}
{{- end }}

{{/*
These two take a list of the root and a pod's kind. Only nodes are of the kind apex-kv, because the
alerts take every target with that name for a node.
*/}}
{{- define "apex-kv.selector" -}}
app.kubernetes.io/name: {{ last . }}
app.kubernetes.io/instance: {{ include "apex-kv.name" (first .) | quote }}
{{- end }}

{{- define "apex-kv.labels" -}}
{{ include "apex-kv.selector" . }}
app.kubernetes.io/managed-by: {{ (first .).Release.Service }}
helm.sh/chart: apex-kv-{{ (first .).Chart.Version | replace "+" "_" }}
{{- end }}

{{/* Takes a list of the root, a suffix of the name, and a pod's kind. The labels come last. */}}
{{- define "apex-kv.metadata" -}}
name: {{ include "apex-kv.name" (first .) }}{{ index . 1 }}
namespace: {{ (first .).Release.Namespace | quote }}
labels: {{- include "apex-kv.labels" . | nindent 2 }}
{{- end }}

{{- define "apex-kv.image" -}}
{{- with .Values.image }}{{ .repository }}{{ if .digest }}@{{ .digest }}{{ else }}:{{ .tag }}{{ end }}{{ end -}}
{{- end }}

{{- define "apex-kv.tlsSecret" -}}
{{- .Values.tls.existingSecret | default (print (include "apex-kv.name" .) "-tls") -}}
{{- end }}

{{- define "apex-kv.adminSecret" -}}
{{- .Values.admin.existingSecret | default (print (include "apex-kv.name" .) "-admin") -}}
{{- end }}

{{/* The domain of the pods' names. Clients learn these names, so they work in every namespace. */}}
{{- define "apex-kv.domain" -}}
{{ include "apex-kv.name" . }}-peers.{{ .Release.Namespace }}.svc
{{- end }}

{{/* The addresses of the three pods that always exist. Tools learn the other members from them. */}}
{{- define "apex-kv.nodes" -}}
{{- range $at, $id := list 1 2 3 }}{{ if $at }},{{ end -}}
{{ include "apex-kv.name" $ }}-{{ $id }}.{{ include "apex-kv.domain" $ }}:7001
{{- end }}
{{- end }}

{{/* The DNS names in the certificate, as a JSON array. */}}
{{- define "apex-kv.hosts" -}}
{{- $name := include "apex-kv.name" . -}}
{{- $service := printf "%s.%s" $name .Release.Namespace -}}
{{- $pods := print "*." (include "apex-kv.domain" .) -}}
{{- $domain := .Values.clusterDomain -}}
{{- $own := list $name $service (print $service ".svc") (print $service ".svc." $domain) $pods (print $pods "." $domain) "localhost" -}}
{{- concat $own (.Values.tls.extraHosts | default list) | uniq | toJson -}}
{{- end }}
