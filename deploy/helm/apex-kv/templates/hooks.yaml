{{- /*
Two Jobs, each with an account of its own that exists only while it runs. Argo CD runs roll-out during
the sync, because it would start a PostSync hook only once every pod is healthy.
*/ -}}
{{- define "apex-kv.hookMetadata" -}}
{{- $isFirst := eq .step "prepare" -}}
{{ include "apex-kv.metadata" (list .root (print "-" .step) "kv-hook") }}
annotations:
  helm.sh/hook: {{ ternary "pre-install,pre-upgrade,pre-rollback" "post-install,post-upgrade,post-rollback" $isFirst }}
  helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
  argocd.argoproj.io/hook: {{ ternary "PreSync" "Sync" $isFirst }}
  argocd.argoproj.io/hook-delete-policy: BeforeHookCreation,HookSucceeded
  argocd.argoproj.io/sync-wave: "0"
{{- end }}

{{- $name := include "apex-kv.name" . }}
{{- $plan := include "apex-kv.plan" . | fromYaml }}
{{- $logins := list }}
{{- range $plan.users }}{{ $logins = append $logins .secret }}{{ end }}
{{- $pods := list }}
{{- $claims := list }}
{{- $surplusClaims := list }}
{{- range $id := untilStep 1 33 1 }}
{{- if le $id (int $.Values.replicas) }}
{{- $pods = append $pods (printf "%s-%d" $name $id) }}
{{- $claims = append $claims (printf "data-%s-%d" $name $id) }}
{{- else }}
{{- $surplusClaims = append $surplusClaims (printf "data-%s-%d" $name $id) }}
{{- end }}
{{- end }}

{{- range $step := list "prepare" "roll-out" }}
{{- $metadata := include "apex-kv.hookMetadata" (dict "root" $ "step" $step) | nindent 2 }}
---
apiVersion: v1
kind: ServiceAccount
metadata: {{- $metadata }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {{- $metadata }}
rules:
  - { apiGroups: [apps], resources: [statefulsets], verbs: [get], resourceNames: [{{ quote $name }}] }
  - { apiGroups: [""], resources: [pods], verbs: [list] }
  - { apiGroups: [""], resources: [persistentvolumeclaims], verbs: [get], resourceNames: {{ toJson $claims }} }
  {{- with $logins }}
  - { apiGroups: [""], resources: [secrets], verbs: [get], resourceNames: {{ toJson . }} }
  {{- end }}
  {{- if eq $step "roll-out" }}
  - { apiGroups: [""], resources: [pods/eviction], verbs: [create], resourceNames: {{ toJson $pods }} }
  - { apiGroups: [""], resources: [pods], verbs: [delete], resourceNames: {{ toJson $pods }} }
  {{- else }}
  - { apiGroups: [""], resources: [secrets], verbs: [get], resourceNames: {{ list $plan.admin.secret $plan.tls.secret | toJson }} }
  {{- if eq $plan.tls.source "generated" }}
  - { apiGroups: [""], resources: [secrets], verbs: [get], resourceNames: [{{ $name }}-authority] }
  - { apiGroups: [""], resources: [secrets], verbs: [update], resourceNames: [{{ $plan.tls.secret }}] }
  {{- end }}
  {{- if or (eq $plan.tls.source "generated") $plan.admin.isGenerated $logins }}
  # Kubernetes cannot limit the right to create to some names.
  - { apiGroups: [""], resources: [secrets], verbs: [create] }
  {{- end }}
  {{- with $surplusClaims }}
  - { apiGroups: [""], resources: [persistentvolumeclaims], verbs: [get, delete], resourceNames: {{ toJson . }} }
  {{- end }}
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {{- $metadata }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}-{{ $step }} }
subjects:
  - { kind: ServiceAccount, name: {{ $name }}-{{ $step }}, namespace: {{ quote $.Release.Namespace }} }
---
apiVersion: batch/v1
kind: Job
metadata: {{- $metadata }}
    helm.sh/hook-weight: "1"
    helm.sh/hook-output-log-policy: hook-failed
spec:
  # The command retries by itself, so only a pod that was drained or preempted runs again.
  backoffLimit: 0
  podFailurePolicy:
    rules:
      - { action: Ignore, onPodConditions: [{ type: DisruptionTarget, status: "True" }] }
  ttlSecondsAfterFinished: 86400
  template:
    metadata:
      labels: {{- merge (include "apex-kv.selector" (list $ "kv-hook") | fromYaml) ($.Values.hooks.podLabels | default dict) | toYaml | nindent 8 }}
      {{- with $.Values.hooks.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      {{- include "apex-kv.pod" $ | nindent 6 }}
      serviceAccountName: {{ $name }}-{{ $step }}
      restartPolicy: Never
      terminationGracePeriodSeconds: 1
      containers:
        - name: {{ $step }}
          image: {{ $.Values.hooks.image | default (include "apex-kv.image" $) | quote }}
          {{- include "apex-kv.container" $ | nindent 10 }}
          {{- /* Kubernetes expands $(NAME) in an argument, and turns $$ into $. */}}
          args: [kubernetes, {{ $step }}, {{ toJson $plan | replace "$" "$$" | quote }}]
          env: {{- include "apex-kv.login" "admin" | nindent 12 }}
          terminationMessagePolicy: FallbackToLogsOnError
          resources: {{- toYaml $.Values.hooks.resources | nindent 12 }}
          volumeMounts:
            - { name: secrets, mountPath: /etc/apex-kv, readOnly: true }
      volumes:
        {{- include "apex-kv.loginVolume" (dict "root" $ "secret" $plan.admin.secret "key" $plan.admin.key "optional" (eq $step "prepare")) | nindent 8 }}
{{- end }}
