{{- $standby := .Values.standby -}}
{{- if $standby.enabled -}}
{{- $selector := include "apex-kv.selector" (list . "kv-standby") -}}
{{- $source := required "Set standby.source to apexs://USER@HOST:PORT." $standby.source -}}
{{- $secret := required "Set standby.sourceSecret to a secret with password and ca.crt." $standby.sourceSecret -}}
apiVersion: apps/v1
kind: Deployment
metadata: {{- include "apex-kv.metadata" (list . "-standby" "kv-standby") | nindent 2 }}
spec:
  # A standby has one importer.
  replicas: 1
  strategy:
    type: Recreate
  selector:
    matchLabels: {{- $selector | nindent 6 }}
  template:
    metadata:
      labels: {{- $selector | nindent 8 }}
    spec:
      {{- include "apex-kv.pod" . | nindent 6 }}
      automountServiceAccountToken: false
      containers:
        - name: follow
          image: {{ include "apex-kv.image" . | quote }}
          {{- include "apex-kv.container" . | nindent 10 }}
          command: {{- include "apex-kv.afterLogin" . | nindent 12 }}
          args:
            - standby
            - follow
            - {{ quote $source }}
            - --to={{ include "apex-kv.nodes" . }}
            {{- if hasPrefix "apexs:" $source }}
            - --cacert=/etc/apex-kv/source-ca.crt
            {{- end }}
            {{- range $standby.extraArgs }}
            - {{ quote . }}
            {{- end }}
          env: {{- include "apex-kv.login" "admin" | nindent 12 }}
            - { name: TMPDIR, value: /var/tmp }
            - name: APEX_SOURCE_PASSWORD
              valueFrom:
                secretKeyRef: { name: {{ quote $secret }}, key: password }
          resources: {{- include "apex-kv.resources" (list . $standby.resources) | nindent 12 }}
          volumeMounts:
            - { name: secrets, mountPath: /etc/apex-kv, readOnly: true }
            - { name: scratch, mountPath: /var/tmp }
      volumes:
        # The importer moves the values that do not fit its memory to scratch files.
        - name: scratch
          {{- if $standby.scratchSize }}
          ephemeral:
            volumeClaimTemplate:
              spec:
                accessModes: [ReadWriteOnce]
                {{- with .Values.storage.className }}
                storageClassName: {{ quote . }}
                {{- end }}
                resources:
                  requests:
                    storage: {{ $standby.scratchSize }}
          {{- else }}
          emptyDir: {}
          {{- end }}
        {{- include "apex-kv.loginVolume" (dict "root" . "secret" (include "apex-kv.adminSecret" .) "key" .Values.admin.key "optional" false) | nindent 8 }}
              {{- if hasPrefix "apexs:" $source }}
              - secret:
                  name: {{ quote $secret }}
                  items: [{ key: ca.crt, path: source-ca.crt }]
              {{- end }}
{{- end }}
