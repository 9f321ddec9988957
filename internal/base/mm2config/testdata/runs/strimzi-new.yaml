apiVersion: v1
kind: Secret
metadata: {name: b-user}
stringData: {user.key: planted-resource}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaMirrorMaker2
metadata: {name: mm}
spec:
  version: 4.1.0
  target:
    alias: hub
    bootstrapServers: h1:9093
    groupId: mm
    configStorageTopic: mm-configs
    tls: {trustedCertificates: []}
    authentication:
      type: tls
      certificateAndKey: {secretName: b-user, certificate: user.crt, key: user.key}
  mirrors:
  - source:
      alias: east
      bootstrapServers: e1:9093
      tls:
        trustedCertificates:
        - {secretName: a-ca, pattern: "*.crt"}
        - {secretName: b-user, certificate: user.crt}
      authentication:
        type: oauth
        tokenEndpointUri: https://login.example/token
        clientId: mirror
        clientSecret: {secretName: a-user, key: password}
        audience: kafka
    sourceConnector: {config: {topics: overridden, consumer.isolation.level: read_uncommitted}}
    checkpointConnector: {}
    topicsPattern: .*
    groupsExcludePattern: app_.*
  - source: {alias: west, bootstrapServers: "w1:9092"}
    sourceConnector: {}
    topicsPattern: orders
