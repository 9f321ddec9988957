# Imported from MirrorMaker 2. What became of each key, by line:
#
# testdata/runs/logins.properties
#    1  clusters: mapped to clusters
#    2  src.bootstrap.servers: mapped to clusters.src.brokers
#    3  dst.bootstrap.servers: mapped to clusters.dst.brokers
#    4  src->dst.enabled: mapped to link src-to-dst
#    5  config.providers: no effect here: variables such as ${file:PATH:KEY} are resolved as it says
#    6  config.providers.file.class: no effect here: variables such as ${file:PATH:KEY} are resolved as it says
#    7  src.security.protocol: mapped to clusters.src.tls, clusters.src.sasl
#    8  src.sasl.mechanism: mapped to clusters.src.sasl.mechanism
#    9  src.sasl.jaas.config: mapped to clusters.src.sasl.username, clusters.src.sasl.password
#   11  src.ssl.truststore.location: mapped to clusters.src.tls.truststore_file
#   12  src.ssl.truststore.password: mapped to clusters.src.tls.truststore_password
#   13  src.ssl.endpoint.identification.algorithm: mapped to clusters.src.tls.skip_hostname_verification
#   14  dst.security.protocol: mapped to clusters.dst.tls, clusters.dst.sasl
#   15  dst.sasl.mechanism: mapped to clusters.dst.sasl.mechanism
#   16  dst.sasl.jaas.config: no effect here: Lockstep does not need it
#   17  src->dst.topics: mapped to links[src-to-dst].topics.include

clusters:
  src:
    brokers: ['s1:9096']
    tls:
      truststore_file: 'testdata/secrets/a-ca/ca.crt'
      truststore_password: 'env:KAFKA_SRC_TLS_TRUSTSTORE_PASSWORD'  # set this variable to the secret of src.ssl.truststore.password (testdata/runs/logins.properties:12)
      skip_hostname_verification: true
    sasl:
      mechanism: scram-sha-512
      username: u
      password: 'env:KAFKA_SRC_SASL_PASSWORD'  # set this variable to the secret of src.sasl.jaas.config (testdata/runs/logins.properties:9)
  dst:
    brokers: ['d1:9098']
    tls: {}
    sasl:
      mechanism: aws-msk-iam

links:
  - name: src-to-dst  # names the link's state topic: do not change it
    source: src
    target: dst
    topics:
      include: [orders, 'pay.*']
      exclude: ['mm2.*\.internal', '.*\.replica', '__.*', '.*\.checkpoints\.internal']  # if MirrorMaker 2 is older than 4.0, add '.*[-.]internal'
      rename: 'src.{topic}'  # MirrorMaker 2's default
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
      include: ['.*']
      exclude: ['console-consumer-.*', 'connect-.*', '__.*']
      sync: false  # MirrorMaker 2's default; true commits translated offsets on the target
    mirrormaker:
      topics: true
      policy: default
      offset_syncs: source  # MirrorMaker 2's default; target needs no write access to the source
      skip: []

# A failback needs a reverse link. It is idle until then, but has a state topic on the original source.
# To add it, remove the first # of each line below.
#  - name: src-to-dst-back  # names the link's state topic: do not change it
#    reverse_of: src-to-dst
#    source: dst
#    target: src
#    topics:
#      include: [orders, 'pay.*']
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
#      include: ['.*']
#      exclude: ['console-consumer-.*', 'connect-.*', '__.*']
#      sync: false
