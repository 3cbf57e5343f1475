# docs/operate/kubernetes.md explains how to install, upgrade and scale this chart.

# The name of the StatefulSet and of the clients' Service. By default it is RELEASE-apex-kv, or the
# release's name if that contains apex-kv.
fullnameOverride: ""

# Build the Dockerfile's default target, which has a shell, and push it to your registry.
image:
  repository: apex-kv
  # Pods are replaced only when their template changes, so give each build its own tag.
  tag: latest
  # A digest, sha256:…, replaces the tag.
  digest: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# The number of nodes, from 3 to 32. Lowering it removes members and deletes their volume claims.
replicas: 3
# The most that each group stores, such as 20GiB. Without it, a new cluster takes its quota from the
# size of its volumes, and a running one keeps its quota.
quota: ""
# The memory of each pod, such as 2GiB. Values that do not fit move to its volume. Without it, a pod
# gets enough to keep `quota` in memory for each group: 1 GiB if that is empty, and at most 16 GiB.
memory: ""
# The number of Raft groups. It is fixed when the cluster forms, and so are the settings
# `spread-prefixes` and `tag-patterns` below, which keep keys together.
groups: 1
# Other settings of docs/reference/settings.md, such as `maxmemory-policy: allkeys-lru`. They change
# without a restart. A setting that you take out of this map keeps its value.
settings: {}

storage:
  # The size of each node's volume, in Gi or Ti. A node needs four times its quotas, and 1 GiB.
  size: 8Gi
  # Without a name, the volumes have the default class.
  className: ""

# These replace the computed requests and limits, field by field. A CPU limit delays heartbeats.
resources: {}

# Without existingSecret or certManager, the first installation makes an authority and a certificate.
tls:
  # With require-peers, clients may also connect without TLS. They still need a login.
  mode: require
  # A secret with tls.crt, tls.key and ca.crt.
  existingSecret: ""
  certManager:
    # For example { name: internal-ca, kind: ClusterIssuer }. The issuer must supply ca.crt.
    issuerRef: {}
  # Further DNS names under which clients reach the nodes.
  extraHosts: []
clusterDomain: cluster.local

# The password of the user admin. Without existingSecret, the first installation makes one.
admin:
  existingSecret: ""
  key: admin.password

networkPolicy:
  enabled: true
  # The peers, as in a NetworkPolicy's `from`, that may use port 7001. Pods of this namespace with the
  # label NAME-client: "true" always may.
  clients: []
  # The peers that may use the HTTP ports: Prometheus, the dashboard's proxy, and operators' tools.
  http: []

service:
  type: ClusterIP
  annotations: {}

spread:
  # With required, no two nodes share a worker. Use preferred only for trials.
  workers: required
  # With required, a pod stays Pending rather than make the zones uneven.
  zones: preferred

# These four apply to all pods of the release.
nodeSelector: {}
tolerations: []
priorityClassName: ""
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault

# These three apply to the nodes. Every flag of `kv serve` has a variable.
podLabels: {}
podAnnotations: {}
extraEnv: []

# The Jobs that run before and after each installation, upgrade and rollback.
hooks:
  # Their image, if that of the nodes is older than this chart.
  image: ""
  # How long a Job waits for one step, such as one pod catching up.
  waitSeconds: 1800
  podLabels: {}
  podAnnotations: {}
  resources:
    requests: { cpu: 100m, memory: 256Mi }
    limits: { memory: 256Mi }

# These need the Prometheus Operator.
monitoring:
  # Scrapes the nodes, as the user prometheus, and the archive's pod.
  podMonitor: false
  # The rules cover all clusters that a Prometheus scrapes, so turn them on in only one release.
  alerts: false
  # The labels by which your Prometheus selects monitors and rules.
  labels: {}

# One pod archives every write to S3, as the user backup.
backup:
  enabled: false
  # s3://BUCKET/PREFIX
  place: ""
  # The URL of the S3 server.
  endpoint: ""
  # A secret whose keys become variables, such as AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.
  credentialsSecret: ""
  # A service account of yours, for a web identity.
  serviceAccountName: ""
  # A secret with ca.crt, if the S3 server has a private authority.
  caSecret: ""
  # The public keys of age, age1…, to which the files are encrypted.
  encryptTo: []
  # How far back a restore can go. If it is empty, the archive keeps its own retention, and a new one gets 7d.
  keep: ""
  # Further flags of `kv backup follow`.
  extraArgs: []
  resources:
    requests: { cpu: 100m, memory: 768Mi }
    limits: { memory: 768Mi }

# One pod, the importer, makes this cluster the standby of another.
standby:
  enabled: false
  # apexs://USER@HOST:PORT,HOST:PORT
  source: ""
  # A secret with that user's `password` and, for apexs://, the source's `ca.crt`.
  sourceSecret: ""
  # Further flags of `kv standby follow`.
  extraArgs: []
  # The importer's scratch files take up to twice the data, and leave 1 GiB free. Without a size, such as
  # 100Gi, they are on the worker's disk. With one, they get a volume of storage.className.
  scratchSize: ""
  # The importer holds a replica of the source, so by default it gets the memory of a node.
  resources: {}
