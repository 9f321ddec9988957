apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaMirrorMaker2
spec:
  connectCluster: a
  clusters:
  - {alias: a, bootstrapServers: "a:9092"}
  - {alias: b, bootstrapServers: "b:9092"}
  mirrors:
  - sourceCluster: a
    targetCluster: b
    config: {sync.group.offsets.enabled: true, tasks.max: 8}
    topicPattern: orders
    sourceConnector: {}
