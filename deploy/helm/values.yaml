# 3 nodes survive the loss of any one. 1 is the only other choice.
replicas: 3

# No image is published. Build one from deploy/Dockerfile; see README.md.
image:
  repository: "" # required
  tag: "" # required; may end in @sha256:...
  pullPolicy: IfNotPresent
  pullSecrets: [] # [{name: registry}]

# Lockstep's configuration, as in docs/configuration.md. The chart sets node, api, cluster and metrics.listen.
# A change reloads without a restart, except for log.format and metrics.per_lane.
# Passwords and keys must be references: file:/secrets/NAME/KEY or env:NAME.
config:
  clusters: {} # required: {primary: {brokers: ["kafka:9092"]}, backup: ...}
  links: [] # required without archives: [{name: dr, source: primary, target: backup, topics: {include: [".*"]}}]
  limits:
    buffer_bytes: 256MiB

# Existing Secrets that config refers to. Each is mounted at /secrets/NAME.
secrets: []

# The API and console always use TLS and tokens. The default keys are the file names of `lockstep keygen`.
api:
  tlsSecret: lockstep-tls # has tls.crt and tls.key, as cert-manager's do
  tokenSecret: lockstep-keys
  tokens: # key is the token's key in tokenSecret
    - {name: viewer, role: viewer, key: viewer.token}
    - {name: operator, role: operator, key: operator.token}
    - {name: admin, role: admin, key: admin.token}

# Authenticates and encrypts connections between nodes. Unused with one replica.
cluster:
  secret: lockstep-keys
  key: cluster.secret

# The Service of the API and console.
service:
  type: ClusterIP
  port: 7480
  annotations: {}

# A node needs config.limits.buffer_bytes, plus 100 MB, plus 20 KB per lane, plus 200 MB while it verifies.
# Any one node may have to copy every lane. A CPU limit can delay Raft heartbeats.
resources:
  requests: {cpu: 500m, memory: 512Mi}
  limits: {memory: 1Gi}

# Holds the node's identity and Raft log, but no records or offsets. Kubernetes rejects later changes.
persistence:
  size: 1Gi
  storageClass: "" # empty uses the default class

# Needs the Prometheus Operator.
serviceMonitor:
  enabled: false
  interval: 15s
  labels: {} # for Prometheus's serviceMonitorSelector

# The rules of deploy/prometheus/alerts.yml, limited to this release. Needs serviceMonitor.
prometheusRule:
  enabled: false
  runbookUrl: "" # required: where you serve Lockstep's docs directory
  labels: {} # for Prometheus's ruleSelector
  disabled: [] # names of alerts to omit

# With three replicas, allows one eviction at a time. One replica has no budget, which would block node drains.
podDisruptionBudget:
  enabled: true

# required puts each pod on its own Kubernetes node; preferred also fits smaller clusters. Both prefer separate zones.
antiAffinity: required
affinity: {} # nodeAffinity, podAffinity, or a podAntiAffinity that replaces the chart's
nodeSelector: {}
tolerations: []
topologySpreadConstraints: []
priorityClassName: ""

# Lockstep never calls the Kubernetes API. IRSA mounts a token of its own.
serviceAccount:
  create: true
  name: "" # empty uses the release's full name
  annotations: {} # {eks.amazonaws.com/role-arn: ...}
  automountToken: false

# fsGroup makes the volume writable and the Secrets readable. On OpenShift, set the three ids to null.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}

# A clean stop takes at most 42 seconds. A node that is killed earlier loses nothing.
terminationGracePeriodSeconds: 60

# Runs with --adopt, to resume after the records that MirrorMaker 2 has copied; see docs/from-mirrormaker2.md.
adopt: false

fullnameOverride: ""
podAnnotations: {}
podLabels: {}
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
