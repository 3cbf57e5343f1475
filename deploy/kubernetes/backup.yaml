# Archives every write of the secured cluster of apex-kv.yaml to S3. docs/operate/kubernetes.md
# creates the secrets.
# The name must not contain apex-kv: the alerts would take this pod for a cluster.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: kv-backup
  labels: &labels
    app.kubernetes.io/name: kv-backup
spec:
  # An archive has one writer.
  replicas: 1
  strategy:
    type: Recreate
  selector:
    matchLabels: *labels
  template:
    metadata:
      labels: *labels
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      # On SIGTERM it stores what it has read.
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: follow
          image: apex-kv:latest
          imagePullPolicy: IfNotPresent
          args: [backup, follow, $(PLACE), --metrics, "[::]:9101"]
          envFrom:
            # PLACE, AWS_ENDPOINT_URL, AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.
            - secretRef: { name: kv-backup-s3 }
          env:
            - name: NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: APEX_NODES
              value: apex-kv-1.apex-kv-peers.$(NAMESPACE).svc:7001,apex-kv-2.apex-kv-peers.$(NAMESPACE).svc:7001,apex-kv-3.apex-kv-peers.$(NAMESPACE).svc:7001
            - { name: APEX_TLS_CA, value: /etc/apex-kv/ca.crt }
            - { name: APEX_USER, value: backup }
            - { name: APEX_PASSWORD_FILE, value: /etc/apex-kv/password }
          ports:
            - { name: metrics, containerPort: 9101 }
          resources:
            # The default --buffer is 256 MiB. A snapshot is streamed.
            requests: { cpu: 100m, memory: 768Mi }
            limits: { memory: 768Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - { name: secrets, mountPath: /etc/apex-kv, readOnly: true }
      volumes:
        - name: secrets
          projected:
            # Octal 440. The files belong to root and to fsGroup.
            defaultMode: 288
            sources:
              - secret: { name: kv-backup-login }
              - secret:
                  name: apex-kv-tls
                  items: [{ key: ca.crt, path: ca.crt }]
