apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaMirrorMaker2
metadata: {name: mm}
spec:
  replicas: 0
  connectCluster: "b"
  clusters:
  - alias: a
    bootstrapServers: "a:9093"
    tls: {trustedCertificates: [{secretName: a-ca, certificate: ca.crt}]}
    authentication:
      type: scram-sha-512
      username: mirror
      passwordSecret: {secretName: a-user, password: password}
  - {alias: b, bootstrapServers: "b:9092", config: {producer.max.request.size: 52428800}}
  mirrors:
  - sourceCluster: a
    targetCluster: b
    topicsPattern: "orders|pay.*"
    topicsBlacklistPattern: ".*-tmp"
    sourceConnector:
      tasksMax: 6
      config:
        replication.factor: -1
        sync.topic.acls.enabled: "false"
        replication.policy.class: org.apache.kafka.connect.mirror.IdentityReplicationPolicy
    checkpointConnector: {config: {sync.group.offsets.enabled: "true"}}
    heartbeatConnector: {}
