{{- /* Refuses the values that the schema cannot judge, or cannot explain. It renders nothing. */ -}}
{{- $name := include "apex-kv.name" . }}
{{- if not (regexMatch "^[a-z]([-a-z0-9]{0,50}[a-z0-9])?$" $name) }}
{{- fail (printf "The name %s is not a DNS label of up to 52 characters. Set fullnameOverride." $name) }}
{{- end }}

{{- $settings := .Values.settings | default dict }}
{{- if or (hasKey $settings "quota") (hasKey $settings "groups") }}
{{- fail "Set quota and groups at the top of the values, because the chart checks the volumes against them." }}
{{- end }}

{{- /* A cluster without a quota takes at least 1 GiB, which its groups divide. */}}
{{- $quota := .Values.quota | default (printf "%dMi" (div 1024 .Values.groups)) | include "apex-kv.mib" | atoi }}
{{- if gt $quota 1048576 }}
{{- fail "The quota of a group is at most 1TiB. Use several groups for more data." }}
{{- end }}

{{- $copies := mul .Values.groups (get $settings "replicas" | default 3) }}
{{- $held := min .Values.groups (div (add $copies .Values.replicas -1) .Values.replicas) }}
{{- $disk := add (mul 4 $quota $held) 1024 }}
{{- if gt $disk (include "apex-kv.mib" .Values.storage.size | atoi) }}
{{- fail (printf "This quota needs a storage.size of %dGi or more." (div (add $disk 1023) 1024)) }}
{{- end }}

{{- if and .Values.tls.existingSecret .Values.tls.certManager.issuerRef }}
{{- fail "Set tls.existingSecret or tls.certManager.issuerRef, not both." }}
{{- end }}

{{- if and .Values.monitoring.podMonitor .Values.networkPolicy.enabled (not .Values.networkPolicy.http) }}
{{- fail "The NetworkPolicy would keep Prometheus out. Name its pods in networkPolicy.http." }}
{{- end }}
