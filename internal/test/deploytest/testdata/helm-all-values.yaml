# Sets every optional value of the chart, on top of the guide's.
image: {tag: "v1@sha256:0000000000000000000000000000000000000000000000000000000000000000", pullPolicy: Always, pullSecrets: [{name: registry}]}
config:
  log: {level: debug, format: json}
  metrics: {per_lane: false}
  limits: {buffer_bytes: 1.5GiB}
  snapshots: {store: /snapshots, every: 1h, clusters: [primary]}
api:
  tlsSecret: from.cert-manager
  tokenSecret: "123"
  tokens: [{name: oncall, role: admin, key: oncall}]
cluster: {secret: peers, key: secret}
service: {type: LoadBalancer, port: 443, annotations: {example.com/internal: "true"}}
resources: {requests: {cpu: 2, memory: 2Gi}, limits: {cpu: 4, memory: 2147483648}}
persistence: {size: 2Gi, storageClass: fast}
serviceMonitor: {enabled: true, interval: 30s, labels: {release: prometheus}}
prometheusRule: {enabled: true, runbookUrl: "https://wiki.example/lockstep/", labels: {release: prometheus}, disabled: [LockstepDrillOverdue],
  severities: {page: critical, ticket: warning}}
grafanaDashboard: {enabled: true, labels: {team: platform}}
startupWaitSeconds: 60
antiAffinity: preferred
affinity:
  nodeAffinity:
    requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchExpressions: [{key: pool, operator: Exists}]}]}
nodeSelector: {kubernetes.io/os: linux}
tolerations: [{key: kafka, operator: Exists, effect: NoExecute, tolerationSeconds: 10000000}]
topologySpreadConstraints: [{maxSkew: 1, topologyKey: rack, whenUnsatisfiable: ScheduleAnyway}]
priorityClassName: high
serviceAccount: {name: replication, annotations: {eks.amazonaws.com/role-arn: "arn:aws:iam::111122223333:role/lockstep"}, automountToken: true}
podSecurityContext: {runAsUser: null, runAsGroup: null, fsGroup: null}
terminationGracePeriodSeconds: 90
adopt: true
fullnameOverride: standby
podAnnotations: {example.com/owner: platform}
podLabels: {team: platform}
extraEnv: [{name: AWS_REGION, value: eu-west-1}]
extraVolumes: [{name: snapshots, persistentVolumeClaim: {claimName: snapshots}}]
extraVolumeMounts: [{name: snapshots, mountPath: /snapshots}]
