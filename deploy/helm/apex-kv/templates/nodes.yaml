{{- $name := include "apex-kv.name" . -}}
{{- $selector := include "apex-kv.selector" (list . "apex-kv") | fromYaml -}}
{{- $peers := list -}}
{{- range $at, $address := include "apex-kv.nodes" . | splitList "," -}}
{{- $peers = append $peers (printf "%s:%d" $address (add1 $at)) -}}
{{- end -}}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {{- include "apex-kv.metadata" (list . "" "apex-kv") | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- toYaml $selector | nindent 6 }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {{- include "apex-kv.metadata" (list . "" "apex-kv") | nindent 2 }}
  annotations:
    # Argo CD does not compare hooks. Without this, a changed setting would start no sync.
    checksum/plan: {{ include "apex-kv.plan" . | sha256sum | quote }}
spec:
  serviceName: {{ $name }}-peers
  replicas: {{ .Values.replicas }}
  # A pod's ordinal is its node id, and ids start at 1.
  ordinals:
    start: 1
  # The first pod is not ready without the others.
  podManagementPolicy: Parallel
  # With Parallel, a rolling update deletes a pod even while another is down, and the quorum is lost.
  # So the Job roll-out replaces the pods.
  updateStrategy:
    type: OnDelete
  selector:
    matchLabels: {{- toYaml $selector | nindent 6 }}
  template:
    metadata:
      labels: {{- merge (dict) $selector (.Values.podLabels | default dict) | toYaml | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      {{- include "apex-kv.pod" . | nindent 6 }}
      automountServiceAccountToken: false
      # A stop takes up to 5 s, or 23 s at the longest election timeout.
      terminationGracePeriodSeconds: 30
      affinity:
        podAntiAffinity:
          {{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" $selector) }}
          {{- if eq .Values.spread.workers "required" }}
          requiredDuringSchedulingIgnoredDuringExecution: {{- list $term | toYaml | nindent 12 }}
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm: {{- toYaml $term | nindent 16 }}
          {{- end }}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: {{ eq .Values.spread.zones "required" | ternary "DoNotSchedule" "ScheduleAnyway" }}
          labelSelector:
            matchLabels: {{- toYaml $selector | nindent 14 }}
      containers:
        - name: kv
          image: {{ include "apex-kv.image" . | quote }}
          {{- include "apex-kv.container" . | nindent 10 }}
          # Pods 1 to 3 form the cluster, and higher ones join it. So scaling restarts no pod.
          command:
            - sh
            - -c
            - |
              if [ "$APEX_ID" -gt 3 ]; then
                unset APEX_PEERS
                export APEX_JOIN={{ $name }}:7001
              fi
              exec kv serve "$@"
            - kv
          env:
            - name: APEX_ID
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['apps.kubernetes.io/pod-index']
            - name: APEX_ADVERTISE
              value: {{ $name }}-$(APEX_ID).{{ include "apex-kv.domain" . }}
            - name: APEX_PEERS
              value: {{ join "," $peers }}
            {{- with .Values.quota }}
            - { name: APEX_QUOTA, value: {{ include "apex-kv.mib" . }}MiB }
            {{- end }}
            - { name: APEX_GROUPS, value: {{ quote .Values.groups }} }
            {{- with get (.Values.settings | default dict) "tag-patterns" }}
            - { name: APEX_TAG_PATTERNS, value: {{ include "apex-kv.setting" . | quote }} }
            {{- end }}
            {{- with get (.Values.settings | default dict) "spread-prefixes" }}
            - { name: APEX_SPREAD_PREFIXES, value: {{ include "apex-kv.setting" . | quote }} }
            {{- end }}
            - { name: TMPDIR, value: /var/tmp }
            - { name: APEX_TLS, value: {{ .Values.tls.mode }} }
            - { name: APEX_TLS_CERT, value: /etc/apex-kv/tls.crt }
            - { name: APEX_TLS_KEY, value: /etc/apex-kv/tls.key }
            - { name: APEX_TLS_CA, value: /etc/apex-kv/ca.crt }
            - { name: APEX_ADMIN_PASSWORD_FILE, value: /etc/apex-kv/admin.password }
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - { name: client, containerPort: 7001 }
            - { name: gossip, containerPort: 8001, protocol: UDP }
            - { name: http, containerPort: 9001 }
          # These two routes need neither TLS nor a login.
          readinessProbe:
            httpGet: { path: /readyz, port: http }
            periodSeconds: 2
            timeoutSeconds: 2
          # This is not /readyz, because restarting nodes does not bring a lost quorum back.
          livenessProbe:
            httpGet: { path: /livez, port: http }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          resources: {{- include "apex-kv.resources" (list . .Values.resources) | nindent 12 }}
          volumeMounts:
            - { name: data, mountPath: /data }
            # Tools such as `kv restore` keep their scratch files here. An emptyDir would stop `kubectl drain`.
            - { name: data, mountPath: /var/tmp, subPath: scratch }
            # It has no subPath, so that a renewed certificate reaches the running node.
            - { name: secrets, mountPath: /etc/apex-kv, readOnly: true }
      volumes:
        - name: secrets
          projected:
            # The mode is octal 440. The files belong to root and to fsGroup.
            defaultMode: 288
            sources:
              - secret:
                  name: {{ include "apex-kv.tlsSecret" . | quote }}
                  items:
                    - { key: tls.crt, path: tls.crt }
                    - { key: tls.key, path: tls.key }
                    - { key: ca.crt, path: ca.crt }
              - secret:
                  name: {{ include "apex-kv.adminSecret" . | quote }}
                  items: [{ key: {{ quote .Values.admin.key }}, path: admin.password }]
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
        annotations:
          # Where Argo CD tracks by label, it would prune the claims while they have no StatefulSet.
          argocd.argoproj.io/sync-options: Prune=false,Delete=false
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.storage.size }}
