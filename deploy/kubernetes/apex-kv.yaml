# Three APEX-KV nodes, for Kubernetes 1.31 or newer. Set `image` to the registry that you pushed to.
#
# The nodes need no login, unless closed/settings.yaml and its secrets are there first.
#
# The headless Service gives each pod the name in APEX_PEERS.
apiVersion: v1
kind: Service
metadata:
  name: apex-kv-peers
  labels: &labels
    app.kubernetes.io/name: apex-kv
spec:
  clusterIP: None
  # No node is ready before the cluster forms, and it forms only if the names resolve.
  publishNotReadyAddresses: true
  selector: *labels
  ports:
    - { name: client, port: 7001 }
    - { name: gossip, port: 8001, protocol: UDP }
    - { name: http, port: 9001 }
---
# Clients connect to apex-kv:7001 and reach a ready node.
apiVersion: v1
kind: Service
metadata:
  name: apex-kv
  labels: &labels
    app.kubernetes.io/name: apex-kv
spec:
  selector: *labels
  ports:
    - { name: client, port: 7001 }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: apex-kv
  labels: &labels
    app.kubernetes.io/name: apex-kv
spec:
  maxUnavailable: 1
  selector:
    matchLabels: *labels
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: apex-kv
  labels: &labels
    app.kubernetes.io/name: apex-kv
spec:
  serviceName: apex-kv-peers
  # Raising this adds members. Before you lower it, run `kv member remove`. An id that was
  # removed returns only with `kv member add`: see docs/operate/kubernetes.md.
  replicas: 3
  # A pod's ordinal is its node id, and ids start at 1.
  ordinals:
    start: 1
  # The first pod is not ready without the others.
  podManagementPolicy: Parallel
  # With Parallel, a rolling update deletes a pod even while another is down, and the quorum is lost.
  # So a change restarts nothing: run upgrade.sh after it.
  updateStrategy:
    type: OnDelete
    # Removes the default that Kubernetes added to a StatefulSet without a strategy.
    rollingUpdate: null
  selector:
    matchLabels: *labels
  template:
    metadata:
      labels: *labels
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      # A stop takes up to 5 s, or 23 s at the longest election timeout.
      terminationGracePeriodSeconds: 30
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: *labels
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: *labels
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: kv
          image: apex-kv:latest
          imagePullPolicy: IfNotPresent
          # Pods 1 to 3 form the cluster, and higher ones join it. No hook removes a member: preStop
          # also runs at every restart.
          command:
            - sh
            - -c
            - |
              if [ "$APEX_ID" -gt 3 ]; then
                unset APEX_PEERS
                export APEX_JOIN=apex-kv:7001
              fi
              exec kv serve "$@"
            - kv
          envFrom:
            - configMapRef: { name: apex-kv, optional: true }
          env:
            - name: APEX_ID
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['apps.kubernetes.io/pod-index']
            - name: NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: APEX_ADVERTISE
              value: apex-kv-$(APEX_ID).apex-kv-peers.$(NAMESPACE).svc
            - name: APEX_PEERS
              # Clients learn these names, so they work in every namespace and are in the certificate.
              value: apex-kv-1.apex-kv-peers.$(NAMESPACE).svc:7001:1,apex-kv-2.apex-kv-peers.$(NAMESPACE).svc:7001:2,apex-kv-3.apex-kv-peers.$(NAMESPACE).svc:7001:3
            - { name: TMPDIR, value: /var/tmp }
            # Several groups (docs/concepts/groups.md). Set this before the first start.
            # - { name: APEX_GROUPS, value: "12" }
            # - { name: APEX_SPREAD_PREFIXES, value: "cache:,session:" }
            # Only with workers in three zones or more. The pod needs its worker's label, which the
            # admission plugin PodTopologyLabels copies.
            # - name: APEX_ZONE
            #   valueFrom:
            #     fieldRef:
            #       fieldPath: metadata.labels['topology.kubernetes.io/zone']
          ports:
            - { name: client, containerPort: 7001 }
            - { name: gossip, containerPort: 8001, protocol: UDP }
            - { name: http, containerPort: 9001 }
          # These two routes need neither TLS nor a login.
          readinessProbe:
            httpGet: { path: /readyz, port: http }
            periodSeconds: 2
            timeoutSeconds: 2
          # Not /readyz: restarting nodes does not bring a lost quorum back.
          livenessProbe:
            httpGet: { path: /livez, port: http }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          resources:
            # A node may use all of its limit (docs/operate/sizing.md#memory), so the request is the same.
            # A CPU limit would delay heartbeats.
            requests: { cpu: "1", memory: 3072Mi }
            limits: { memory: 3072Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - { name: data, mountPath: /data }
            # Tools such as `kv restore` keep their scratch files here. An emptyDir would stop `kubectl drain`.
            - { name: data, mountPath: /var/tmp, subPath: scratch }
            # Without subPath, so that a renewed certificate reaches the running node.
            - { name: secrets, mountPath: /etc/apex-kv, readOnly: true }
      volumes:
        - name: secrets
          projected:
            # Octal 440. The files belong to root and to fsGroup.
            defaultMode: 288
            sources:
              - secret: { name: apex-kv-tls, optional: true }
              - secret: { name: apex-kv-admin, optional: true }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 8Gi
