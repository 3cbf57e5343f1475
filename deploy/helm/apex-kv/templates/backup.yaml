{{- $backup := .Values.backup -}}
{{- if $backup.enabled -}}
{{- $selector := include "apex-kv.selector" (list . "kv-backup") -}}
apiVersion: apps/v1
kind: Deployment
metadata: {{- include "apex-kv.metadata" (list . "-backup" "kv-backup") | nindent 2 }}
spec:
  # An archive has one writer.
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
      {{- with $backup.serviceAccountName }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      # On SIGTERM it stores what it has read.
      terminationGracePeriodSeconds: 60
      containers:
        - name: follow
          image: {{ include "apex-kv.image" . | quote }}
          {{- include "apex-kv.container" . | nindent 10 }}
          command: {{- include "apex-kv.afterLogin" . | nindent 12 }}
          args:
            - backup
            - follow
            - {{ required "Set backup.place to s3://BUCKET/PREFIX." $backup.place | quote }}
            - {{ required "Set backup.endpoint to the URL of the S3 server." $backup.endpoint | print "--s3-endpoint=" | quote }}
            - --nodes={{ include "apex-kv.nodes" . }}
            - --metrics=[::]:9101
            {{- if $backup.keep }}
            - {{ print "--keep=" $backup.keep | quote }}
            {{- end }}
            {{- if $backup.caSecret }}
            - --s3-ca=/etc/apex-kv/s3-ca.crt
            {{- end }}
            {{- range $backup.encryptTo }}
            - --encrypt-to={{ . }}
            {{- end }}
            {{- range $backup.extraArgs }}
            - {{ quote . }}
            {{- end }}
          {{- with $backup.credentialsSecret }}
          envFrom:
            - secretRef: { name: {{ quote . }} }
          {{- end }}
          env: {{- include "apex-kv.login" "backup" | nindent 12 }}
          ports:
            - { name: metrics, containerPort: 9101 }
          resources: {{- toYaml $backup.resources | nindent 12 }}
          volumeMounts:
            - { name: secrets, mountPath: /etc/apex-kv, readOnly: true }
      volumes:
        {{- include "apex-kv.loginVolume" (dict "root" . "secret" (print (include "apex-kv.name" .) "-backup") "key" "password" "optional" false) | nindent 8 }}
              {{- with $backup.caSecret }}
              - secret:
                  name: {{ quote . }}
                  items: [{ key: ca.crt, path: s3-ca.crt }]
              {{- end }}
{{- end }}
