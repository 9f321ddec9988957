# 3 nodes survive the loss of any one. 1 is the only other choice.
replicas: 3

# No image is published. Build one from deploy/Dockerfile; see docs/kubernetes.md.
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
  # archives: [{name: vault, source: primary, url: "s3://bucket/kafka", key: "file:/secrets/NAME/vault.key", topics: {include: [".*"]}}]
  limits:
    buffer_bytes: 256MiB

# Existing Secrets that config refers to. Each is mounted at /secrets/NAME.
secrets: []

# The API and console always use TLS and tokens. The default keys are the file names of `lockstep keygen`.
api:
  tlsSecret: lockstep-tls # has tls.crt and tls.key, as cert-manager's do
  tokenSecret: lockstep-keys
  tokens: # key is the token's key in tokenSecret. Commands in a pod use the first token with the highest role.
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

# docs/performance.md#memory says what a node needs; any one may have to copy every lane. The chart cannot count lanes, and
# rejects only a limit below config.limits.buffer_bytes plus 256Mi. A CPU limit can delay Raft heartbeats.
resources:
  requests: {cpu: 500m, memory: 512Mi}
  limits: {memory: 1Gi}

# Holds the node's identity, its Raft log, and the uncopied records that a failback exports. Kubernetes rejects later changes.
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
  severities: {page: page, ticket: ticket} # for kube-prometheus-stack: {page: critical, ticket: warning}

# A ConfigMap with the dashboard, for Grafana's sidecar. The dashboard shows every release, so enable it in only one.
grafanaDashboard:
  enabled: false
  labels: {grafana_dashboard: "1"} # what kube-prometheus-stack's sidecar selects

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

# A new pod becomes ready once it has been in the cluster for this long. So lanes return to it before an update stops the next
# pod, and an image that crashes sooner stops the update.
startupWaitSeconds: 15

# Longer than a clean stop takes; see docs/deploy.md. A node that is killed earlier loses nothing.
terminationGracePeriodSeconds: 60

# Runs with --adopt, to resume after the records that MirrorMaker 2 has copied; see docs/from-mirrormaker2.md.
adopt: false

fullnameOverride: ""
podAnnotations: {}
podLabels: {}
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
