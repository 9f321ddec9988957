apiVersion: v1
kind: List
items:
- apiVersion: eventstreams.ibm.com/v1beta2
  kind: KafkaMirrorMaker2
  metadata: {name: mm}
  spec:
    connectCluster: west
    clusters:
    - {alias: east, bootstrapServers: "e1:9092"}
    - {alias: west, bootstrapServers: "w1:9092"}
    mirrors:
    - {sourceCluster: east, targetCluster: west, sourceConnector: {state: stopped}, topicsPattern: "orders,payments"}
  status: {replicas: 1}
