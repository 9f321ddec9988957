# Imported from MirrorMaker 2. What became of each key, by line:
#
# testdata/runs/list.json
#    1  name: no effect here: it is not part of a configuration
#    2  connector.class: mapped to link old-to-new
#    2  connector.class: warning: has no value.converter; unless the worker's is ByteArrayConverter, existing mirrors hold other bytes than Lockstep will write
#    3  source.cluster.alias: mapped to the name of the source cluster
#    3  target.cluster.alias: mapped to the name of the target cluster
#    4  source.cluster.bootstrap.servers: mapped to clusters.old.brokers
#    4  target.cluster.bootstrap.servers: mapped to clusters.new.brokers
#    5  topics: mapped to links[old-to-new].topics.include
#    6  source.cluster.security.protocol: mapped to clusters.old.sasl
#    7  source.cluster.sasl.mechanism: mapped to clusters.old.sasl.mechanism
#    8  source.cluster.sasl.jaas.config: mapped to clusters.old.sasl.username, clusters.old.sasl.password
#    8  source.cluster.sasl.jaas.config: warning: its login module is not that of sasl.mechanism; Lockstep logs in with plain
#    9  name: no effect here: it is not part of a configuration
#   10  connector.class: mapped to link old-to-new
#   10  connector.class: warning: has no value.converter; unless the worker's is ByteArrayConverter, existing mirrors hold other bytes than Lockstep will write
#   11  source.cluster.alias: mapped to the name of the source cluster
#   11  target.cluster.alias: mapped to the name of the target cluster
#   12  source.cluster.bootstrap.servers: mapped to clusters.old.brokers
#   12  source.cluster.bootstrap.servers: warning: flows connect to cluster "old" in different ways; Lockstep has one login for a cluster, and uses that of its first flow
#   12  target.cluster.bootstrap.servers: mapped to clusters.new.brokers
#   13  topics: mapped to links[old-to-new].topics.include
#   14  name: no effect here: it is not part of a configuration
#   14  tasks: no effect here: it is not part of a configuration
#   15  connector.class: mapped to link old-to-new
#   16  source.cluster.alias: mapped to the name of the source cluster
#   16  target.cluster.alias: mapped to the name of the target cluster
#   17  source.cluster.bootstrap.servers: no effect here: Lockstep connects as the source connector does
#   17  target.cluster.bootstrap.servers: no effect here: Lockstep connects as the source connector does
#   18  groups: mapped to links[old-to-new].groups.include
#   19  sync.group.offsets.enabled: mapped to links[old-to-new].groups.sync
#   20  name: no effect here: it is not part of a configuration
#   21  connector.class: mapped to link old-to-new
#   22  source.cluster.alias: no effect here: Lockstep connects as the source connector does
#   22  target.cluster.alias: no effect here: Lockstep connects as the source connector does
#   23  source.cluster.bootstrap.servers: no effect here: Lockstep connects as the source connector does
#   23  target.cluster.bootstrap.servers: no effect here: Lockstep connects as the source connector does

clusters:
  old:
    brokers: ['o1:9092']
    sasl:
      mechanism: plain
      username: u
      password: 'env:KAFKA_OLD_SASL_PASSWORD'  # set this variable to the secret of source.cluster.sasl.jaas.config (testdata/runs/list.json:8)
  new:
    brokers: ['n1:9092']

links:
  - name: old-to-new  # names the link's state topic: do not change it
    source: old
    target: new
    topics:
      include: [orders, 'audit\..*']
      exclude: ['mm2.*\.internal', '.*\.replica', '__.*', '.*\.checkpoints\.internal']  # if MirrorMaker 2 is older than 4.0, add '.*[-.]internal'
      rename: 'old.{topic}'  # MirrorMaker 2's default
    isolation: read_committed  # unlike MirrorMaker 2 by default, aborted records are not copied; read_uncommitted copies them
    replication_factor: 2  # MirrorMaker 2's default
    configs:
      sync: true
      exclude: ['min\.insync\.replicas', 'unclean\.leader\.election\.enable']  # MirrorMaker 2's default
      retention: source  # as MirrorMaker 2 does; with open, mirrors keep each record as long as the source does
    acls:
      sync: true  # does nothing without an authorizer
      mode: dr  # write access is granted only at a failover
      groups: false  # as MirrorMaker 2 does; consumers need their group ACLs after a failover
    groups:
      include: ['app_.*']
      exclude: ['console-consumer-.*', 'connect-.*', '__.*']
      sync: true
    mirrormaker:
      topics: true
      policy: default
      offset_syncs: source  # MirrorMaker 2's default; target needs no write access to the source
      skip: [source_heartbeats]

# A failback needs a reverse link. It is idle until then, but has a state topic on the original source.
# To add it, remove the first # of each line below.
#  - name: old-to-new-back  # names the link's state topic: do not change it
#    reverse_of: old-to-new
#    source: new
#    target: old
#    topics:
#      include: [orders, 'audit\..*']
#      exclude: ['mm2.*\.internal', '.*\.replica', '__.*', '.*\.checkpoints\.internal']
#    isolation: read_committed
#    replication_factor: 2
#    configs:
#      sync: true
#      exclude: ['min\.insync\.replicas', 'unclean\.leader\.election\.enable']
#      retention: source
#    acls:
#      sync: true
#      mode: dr
#      groups: false
#    groups:
#      include: ['app_.*']
#      exclude: ['console-consumer-.*', 'connect-.*', '__.*']
#      sync: true
