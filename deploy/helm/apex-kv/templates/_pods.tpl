{{/* Turns a size such as 8Gi or 512MiB into a number of MiB. */}}
{{- define "apex-kv.mib" -}}
{{- mul (regexFind "^[0-9]+" . | atoi) (get (dict "M" 1 "G" 1024 "T" 1048576) (regexFind "[MGT]" .)) -}}
{{- end }}

{{/*
Takes a list of the root and the values that replace the result. Without `memory`, the pods get enough to
keep their quotas in memory, and the limit adds room for a large request. That counts all groups, so that
three pods can take them over when the cluster shrinks. Without a quota, they get that limit for 1 GiB in each
group. They request all of it, because a backlog fills it.
*/}}
{{- define "apex-kv.resources" -}}
{{- $values := (first .).Values -}}
{{- $data := mul (min 16384 (include "apex-kv.mib" ($values.quota | default "1Gi"))) $values.groups -}}
{{- $rule := add $data (div (add $data 3) 4) 512 -}}
{{- $limit := add $rule 1536 -}}
{{- if not $values.quota }}{{ $rule = $limit }}{{ end -}}
{{- with $values.memory -}}
{{- $rule = include "apex-kv.mib" . | atoi -}}
{{- $limit = $rule -}}
{{- end -}}
{{- $requests := dict "cpu" "1" "memory" (printf "%dMi" $rule) -}}
{{- $limits := dict "memory" (printf "%dMi" $limit) -}}
{{- mergeOverwrite (dict "requests" $requests "limits" $limits) (last . | default dict) | toYaml -}}
{{- end }}

{{/* The fields that all pods share. */}}
{{- define "apex-kv.pod" -}}
enableServiceLinks: false
securityContext: {{- toYaml .Values.podSecurityContext | nindent 2 }}
{{- range $field := list "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" }}
{{- with get $.Values $field }}
{{ dict $field . | toYaml }}
{{- end }}
{{- end }}
{{- end }}

{{/* The fields that all containers share. */}}
{{- define "apex-kv.container" -}}
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]
{{- end }}

{{/* The variables with which a tool logs in as the given user. */}}
{{- define "apex-kv.login" -}}
- { name: APEX_TLS_CA, value: /etc/apex-kv/ca.crt }
- { name: APEX_USER, value: {{ . }} }
- { name: APEX_PASSWORD_FILE, value: /etc/apex-kv/password }
{{- end }}

{{/*
The volume for those variables. It takes a dict of root, secret, key and optional. The mode is octal
440: the files belong to root and to fsGroup. The sources come last.
*/}}
{{- define "apex-kv.loginVolume" -}}
- name: secrets
  projected:
    defaultMode: 288
    sources:
      - secret:
          name: {{ include "apex-kv.tlsSecret" .root | quote }}
          optional: {{ .optional }}
          items: [{ key: ca.crt, path: ca.crt }]
      - secret:
          name: {{ .secret | quote }}
          optional: {{ .optional }}
          items: [{ key: {{ quote .key }}, path: password }]
{{- end }}

{{/*
Runs kv once its login works. A Job adds the users only after `helm --wait` has seen all pods run, so a
pod must not crash before that.
*/}}
{{- define "apex-kv.afterLogin" -}}
- sh
- -c
- |
  trap 'exit 0' TERM
  until kv client {{ include "apex-kv.nodes" . }} PING >/dev/null; do sleep 5; done
  exec kv "$@"
- kv
{{- end }}
