# Imported from MirrorMaker 2. What became of each key, by line:
#
# testdata/runs/strimzi-old.yaml
#    1  apiVersion: no effect here: it describes the resource to Kubernetes
#    2  kind: no effect here: it describes the resource to Kubernetes
#    3  metadata: no effect here: it describes the resource to Kubernetes
#    5  spec.replicas: no effect here: it configures the deployment on Kubernetes
#    6  spec.connectCluster: no effect here: it configures Kafka Connect, which Lockstep does not use
#    8  spec.clusters[0].alias: mapped to the name of the source cluster
#    9  spec.clusters[0].bootstrapServers: mapped to clusters.a.brokers
#   10  spec.clusters[0].tls.trustedCertificates: mapped to clusters.a.tls.ca_pem
#   10  spec.clusters[0].tls: mapped to clusters.a.tls, clusters.a.sasl
#   12  spec.clusters[0].authentication.type: mapped to clusters.a.sasl.mechanism
#   13  spec.clusters[0].authentication.username: mapped to clusters.a.sasl.username
#   14  spec.clusters[0].authentication.passwordSecret: mapped to clusters.a.sasl.password
#   15  spec.clusters[1].alias: mapped to the name of the target cluster
#   15  spec.clusters[1].bootstrapServers: mapped to clusters.b.brokers
#   15  spec.clusters[1].config.producer.max.request.size: no effect here: Lockstep fits batches to the mirror's max.message.bytes
#   17  spec.mirrors[0].sourceCluster: mapped to the link's source
#   18  spec.mirrors[0].targetCluster: mapped to the link's target
#   19  spec.mirrors[0].topicsPattern: mapped to links[a-to-b].topics.include
#   20  spec.mirrors[0].topicsBlacklistPattern: mapped to links[a-to-b].topics.exclude
#   21  spec.mirrors[0].sourceConnector: mapped to link a-to-b
#   22  spec.mirrors[0].sourceConnector.tasksMax: no effect here: Lockstep copies all partitions in parallel
#   24  spec.mirrors[0].sourceConnector.config.replication.factor: mapped to links[a-to-b].replication_factor
#   25  spec.mirrors[0].sourceConnector.config.sync.topic.acls.enabled: mapped to links[a-to-b].acls.sync
#   26  spec.mirrors[0].sourceConnector.config.replication.policy.class: mapped to links[a-to-b].mirrormaker.policy
#   26  spec.mirrors[0].sourceConnector.config.replication.policy.class: warning: the checkpoint connector lacks it, so MirrorMaker 2 translated offsets for other topic names; Lockstep applies it to the whole flow
#   27  spec.mirrors[0].checkpointConnector: mapped to link a-to-b
#   27  spec.mirrors[0].checkpointConnector.config.sync.group.offsets.enabled: mapped to links[a-to-b].groups.sync
#   28  spec.mirrors[0].heartbeatConnector: mapped to link a-to-b

clusters:
  a:
    brokers: ['a:9093']
    tls:
      ca_pem: 'file:testdata/secrets/a-ca/ca.crt'
    sasl:
      mechanism: scram-sha-512
      username: mirror
      password: 'file:testdata/secrets/a-user/password'
  b:
    brokers: ['b:9092']

links:
  - name: a-to-b  # names the link's state topic: do not change it
    source: a
    target: b
    topics:
      include: ['orders|pay.*']
      exclude: ['.*-tmp', '__.*', 'mm2.*\.internal', '.*\.checkpoints\.internal']  # if MirrorMaker 2 is older than 4.0, add '.*[-.]internal'
    isolation: read_committed  # unlike MirrorMaker 2 by default, aborted records are not copied; read_uncommitted copies them
    replication_factor: -1
    configs:
      sync: true
      exclude: ['min\.insync\.replicas', 'unclean\.leader\.election\.enable']  # MirrorMaker 2's default
      retention: source  # as MirrorMaker 2 does; with open, mirrors keep each record as long as the source does
    acls:
      sync: false
    groups:
      include: ['.*']
      exclude: ['console-consumer-.*', 'connect-.*', '__.*']
      connect_sinks: true  # unlike MirrorMaker 2: includes the sinks of Connect clusters whose topics are copied
      sync: true
    mirrormaker:
      topics: true
      policy: identity
      offset_syncs: source  # MirrorMaker 2's default; target needs no write access to the source
      skip: [source_heartbeats]

# A failback needs a reverse link. It is idle until then, but has a state topic on the original source.
# To add it, remove the first # of each line below.
#  - name: a-to-b-back  # names the link's state topic: do not change it
#    reverse_of: a-to-b
#    source: b
#    target: a
#    topics:
#      include: ['orders|pay.*']
#      exclude: ['.*-tmp', '__.*', 'mm2.*\.internal', '.*\.checkpoints\.internal']
#    isolation: read_committed
#    replication_factor: -1
#    configs:
#      sync: true
#      exclude: ['min\.insync\.replicas', 'unclean\.leader\.election\.enable']
#      retention: source
#    acls:
#      sync: false
#    groups:
#      include: ['.*']
#      exclude: ['console-consumer-.*', 'connect-.*', '__.*']
#      connect_sinks: true
#      sync: true
