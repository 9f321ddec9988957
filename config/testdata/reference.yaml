# Every key of lockstep's configuration, with its default. The values of required keys are examples.
#
# Each key is taken from the defaults, this file, the environment and the flags; the later one wins. Variables are
# called LOCKSTEP_ and the key, with two underscores between levels. <NAME> is a cluster's name in any case, with _ for
# a dot or hyphen; <N> is a link's number from 0, or its name in the file written likewise. A list in a variable is
# "a,b" or, when an entry has a comma, ["a","b"].
#
# Sizes are numbers of bytes, or numbers with KiB, MiB, GiB, TiB (powers of 1024) or kB, MB, GB, TB (powers of 1000).
# Durations have units: 500ms, 2s, 5m, 1h30m.
# Patterns are RE2 and match whole names. Files are found from the folder where lockstep was started.
#
# A running service takes over a changed file within seconds, and on SIGHUP at once. A file with faults changes nothing.
# "Reload" says what a changed key means for what runs; lanes that it does not concern are not disturbed.
#
# Never copied unless named literally in topics.include: __.*, lockstep\..*, and what MirrorMaker 2 keeps for itself:
# mm2-offset-syncs.*internal, mm2-(configs|offsets|status)\..*\.internal, .*\.checkpoints\.internal, heartbeats.
# The brokers' own topics, such as __consumer_offsets, are never copied.

# This process.
node:
  # Name of this process among those that work together.
  # Allowed: letters, digits, dots, underscores and hyphens, at most 100 characters.
  # Default: n1. Variable: LOCKSTEP_NODE__ID. Flag: --node.id.
  # Reload: by a restart of lockstep.
  id: n1
  # Folder for this process's own files; it is created when it is missing.
  # Allowed: a folder.
  # Default: ./data. Variable: LOCKSTEP_NODE__DATA_DIR. Flag: --node.data_dir.
  # Reload: by a restart of lockstep.
  data_dir: ./data

# The HTTP interface, which the command line uses too.
api:
  # Address of the HTTP interface; it has no authentication yet, so that only this machine may reach it.
  # Allowed: host:port with a loopback host (127.0.0.1, [::1], localhost); port 0 takes a free one.
  # Default: 127.0.0.1:7480. Variable: LOCKSTEP_API__LISTEN. Flag: --api.listen.
  # Reload: by a restart of lockstep.
  listen: "127.0.0.1:7480"

# A second listener for monitoring.
metrics:
  # Address that serves /metrics, /healthz and /readyz, and nothing else, to any machine that can reach it.
  # Allowed: host:port, or empty for off; port 0 takes a free one.
  # Default: empty. Variable: LOCKSTEP_METRICS__LISTEN. Flag: --metrics.listen.
  # Reload: by a restart of lockstep.
  listen: ""
  # Whether metrics have series for each partition; false keeps the sums per topic.
  # Allowed: true, false.
  # Default: true. Variable: LOCKSTEP_METRICS__PER_LANE. Flag: --metrics.per_lane.
  # Reload: by a restart of lockstep.
  per_lane: true

# The log, on standard error.
log:
  # The least important messages that are written.
  # Allowed: debug, info, warn, error.
  # Default: info. Variable: LOCKSTEP_LOG__LEVEL. Flag: --log.level.
  # Reload: at once.
  level: info
  # Form of the log's lines.
  # Allowed: text, json.
  # Default: text. Variable: LOCKSTEP_LOG__FORMAT. Flag: --log.format.
  # Reload: by a restart of lockstep.
  format: text

# Bounds for the whole process.
limits:
  # Memory for all records on their way together, whatever the number of partitions; half of it is left to the garbage collector.
  # Allowed: a number of bytes or a size such as 64MiB, at least 16MiB.
  # Default: 256MiB. Variable: LOCKSTEP_LIMITS__BUFFER_BYTES. Flag: --limits.buffer_bytes.
  # Reload: at once.
  buffer_bytes: 256MiB

# The processes that share the work; left out, this one works alone.
cluster:
  # Address at which the other processes reach this one.
  # Allowed: host:port such as 10.0.0.11:7481, or empty without peers.
  # Default: empty. Variable: LOCKSTEP_CLUSTER__LISTEN. Flag: --cluster.listen.
  # Reload: by a restart of lockstep.
  listen: ""
  # All processes, this one included: each node.id with the address that it is reached at; three survive the loss of one.
  # Allowed: a list of id=host:port such as n1=10.0.0.11:7481.
  # Default: empty. Variable: LOCKSTEP_CLUSTER__PEERS. Flag: --cluster.peers.
  # Reload: by a restart of lockstep.
  peers: []
  # # Encrypts the connections between the processes and proves them to each other; left out, whoever reaches cluster.listen can command the cluster.
  # tls:
    # # Authority that all the processes' certificates must come from, and nobody else's.
    # # Allowed: a PEM file.
    # # Required. Variable: LOCKSTEP_CLUSTER__TLS__CA_FILE. Flag: --cluster.tls.ca_file.
    # # Reload: by a restart of lockstep.
    # ca_file: /etc/lockstep/ca.pem
    # # Certificate of this process, which names its node.id as DNS name.
    # # Allowed: a PEM file.
    # # Required. Variable: LOCKSTEP_CLUSTER__TLS__CERT_FILE. Flag: --cluster.tls.cert_file.
    # # Reload: by a restart of lockstep.
    # cert_file: /etc/lockstep/n1.pem
    # # Private key of cert_file.
    # # Allowed: a PEM file.
    # # Required. Variable: LOCKSTEP_CLUSTER__TLS__KEY_FILE. Flag: --cluster.tls.key_file.
    # # Reload: by a restart of lockstep.
    # key_file: /etc/lockstep/n1.key

# The Kafka clusters, each under a name of your choice.
clusters:
  # One Kafka cluster.
  primary:
    # Brokers to begin with; the others are learned from them.
    # Allowed: a list of host:port.
    # Required. Variable: LOCKSTEP_CLUSTERS__<NAME>__BROKERS.
    # Reload: by a clean restart of the link.
    brokers: ["10.0.0.1:9092"]
    # Beginning of the client ids that the brokers see, for quotas and logs.
    # Allowed: text without spaces and control characters.
    # Default: lockstep. Variable: LOCKSTEP_CLUSTERS__<NAME>__CLIENT_ID.
    # Reload: by a clean restart of the link.
    client_id: lockstep
    # Rack or zone of this process, so that records are read from a replica near by.
    # Allowed: a broker.rack of the cluster, or empty.
    # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__RACK.
    # Reload: by a clean restart of the link.
    rack: ""
    # # Encrypts the connections; "tls: {}" trusts the system's authorities, left out is plain text.
    # tls:
      # # Authorities that the brokers' certificates must come from.
      # # Allowed: a PEM file, or empty for the system's authorities.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__TLS__CA_FILE.
      # # Reload: by a clean restart of the link.
      # ca_file: ""
      # # Certificate that lockstep presents; goes together with key_file.
      # # Allowed: a PEM file, or empty.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__TLS__CERT_FILE.
      # # Reload: by a clean restart of the link.
      # cert_file: ""
      # # Private key of cert_file.
      # # Allowed: a PEM file, or empty.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__TLS__KEY_FILE.
      # # Reload: by a clean restart of the link.
      # key_file: ""
      # # Host name that the brokers' certificates must carry.
      # # Allowed: a host name, or empty for each broker's own.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__TLS__SERVER_NAME.
      # # Reload: by a clean restart of the link.
      # server_name: ""
      # # Accepts any certificate, which protects against nobody who can change the traffic.
      # # Allowed: true, false.
      # # Default: false. Variable: LOCKSTEP_CLUSTERS__<NAME>__TLS__INSECURE_SKIP_VERIFY.
      # # Reload: by a clean restart of the link.
      # insecure_skip_verify: false
    # # Authenticates the connections; left out is no authentication.
    # sasl:
      # # How user and password are shown to the brokers; plain needs TLS to be safe.
      # # Allowed: plain, scram-sha-256, scram-sha-512.
      # # Required. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__MECHANISM.
      # # Reload: by a clean restart of the link.
      # mechanism: scram-sha-512
      # # User name.
      # # Allowed: a user name.
      # # Required. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__USERNAME.
      # # Reload: by a clean restart of the link.
      # username: lockstep
      # # Password; it is never printed.
      # # Allowed: env:NAME, file:PATH (read again for new connections), or the password itself.
      # # Required. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__PASSWORD.
      # # Reload: by a clean restart of the link.
      # password: "env:KAFKA_PASSWORD"
  backup: {brokers: ["10.1.0.1:9092"]}

# The flows, each from one cluster to another.
links:
  # Name of the link; it becomes part of the state topic's name on the target, so keep it.
  # Allowed: letters, digits, dots, underscores and hyphens, at most 100 characters.
  # Required. Variable: LOCKSTEP_LINKS__<N>__NAME.
  # Reload: by a clean restart of the link.
  - name: dr
    # Cluster to copy from; nothing is written there, unless mirrormaker.offset_syncs says so.
    # Allowed: a name of clusters.
    # Required. Variable: LOCKSTEP_LINKS__<N>__SOURCE.
    # Reload: by a clean restart of the link.
    source: primary
    # Cluster to copy to.
    # Allowed: a name of clusters, not the source.
    # Required. Variable: LOCKSTEP_LINKS__<N>__TARGET.
    # Reload: by a clean restart of the link.
    target: backup
    # The link whose way back this is; of the two only one copies at a time, and lockstep failback turns from one to the other.
    # Allowed: the name of a link between the same clusters in the other direction, or empty.
    # Default: empty. Variable: LOCKSTEP_LINKS__<N>__REVERSE_OF.
    # Reload: by a clean restart of the link.
    reverse_of: ""
    # Which topics are copied, and under which names.
    topics:
      # Topics to copy; internal ones (__.*, lockstep\..*, MirrorMaker 2's own, heartbeats) only if named literally here.
      # Allowed: a list of RE2 patterns, each for whole names.
      # Required. Variable: LOCKSTEP_LINKS__<N>__TOPICS__INCLUDE.
      # Reload: at once.
      include: [".*"]
      # Topics not to copy; wins over include.
      # Allowed: a list of RE2 patterns, each for whole names.
      # Default: empty. Variable: LOCKSTEP_LINKS__<N>__TOPICS__EXCLUDE.
      # Reload: at once.
      exclude: []
      # Name on the target, where {topic} stands for the name on the source.
      # Allowed: letters, digits, dots, underscores, hyphens and exactly one {topic}; not beginning with lockstep. or __.
      # Default: {topic}. Variable: LOCKSTEP_LINKS__<N>__TOPICS__RENAME.
      # Reload: by a clean restart of the link.
      rename: "{topic}"
    # Where the copy of a topic begins when the link has no position in it yet.
    # Allowed: earliest, latest, or a time such as 2026-01-31T08:00:00Z or 1769846400s.
    # Default: earliest. Variable: LOCKSTEP_LINKS__<N>__START.
    # Reload: at once.
    start: earliest
    # Whether records of open and aborted transactions are left out.
    # Allowed: read_committed, read_uncommitted.
    # Default: read_committed. Variable: LOCKSTEP_LINKS__<N>__ISOLATION.
    # Reload: by a clean restart of the link.
    isolation: read_committed
    # What a partition does when the source deleted records before they were read; the ledger lists them in both cases.
    # Allowed: continue, pause.
    # Default: continue. Variable: LOCKSTEP_LINKS__<N>__ON_GAP.
    # Reload: at once.
    on_gap: continue
    # Replicas of topics that lockstep creates; 0 takes the source's, at most the target's number of brokers; -1 takes the target's default.
    # Allowed: a whole number, at least -1, at most 32767.
    # Default: 0 replicas. Variable: LOCKSTEP_LINKS__<N>__REPLICATION_FACTOR.
    # Reload: at once.
    replication_factor: 0
    # The topics' settings.
    configs:
      # Whether the settings of a source topic are carried over to its copy.
      # Allowed: true, false.
      # Default: true. Variable: LOCKSTEP_LINKS__<N>__CONFIGS__SYNC.
      # Reload: at once.
      sync: true
      # Settings that are not carried over, such as retention\..*
      # Allowed: a list of RE2 patterns, each for whole names.
      # Default: empty. Variable: LOCKSTEP_LINKS__<N>__CONFIGS__EXCLUDE.
      # Reload: at once.
      exclude: []
      # Whether a setting that somebody else wrote on the target is overwritten; otherwise it is kept and shown.
      # Allowed: true, false.
      # Default: false. Variable: LOCKSTEP_LINKS__<N>__CONFIGS__FORCE.
      # Reload: at once.
      force: false
      # Whether a topic is not created at all when the target refuses one of its settings.
      # Allowed: true, false.
      # Default: false. Variable: LOCKSTEP_LINKS__<N>__CONFIGS__STRICT.
      # Reload: at once.
      strict: false
      # How long topics that lockstep created keep records while they are mirrors: open drops what the source dropped and nothing else, source takes the source's limits.
      # Allowed: open, source.
      # Default: open. Variable: LOCKSTEP_LINKS__<N>__CONFIGS__RETENTION.
      # Reload: at once.
      retention: open
    # Permissions on what the link copies.
    acls:
      # Whether permissions on the link's topics, groups and transactional ids are carried over.
      # Allowed: true, false.
      # Default: false. Variable: LOCKSTEP_LINKS__<N>__ACLS__SYNC.
      # Reload: at once.
      sync: false
      # Whether permissions to write wait for the promotion (dr) or are carried over as they are at once (migrate).
      # Allowed: dr, migrate.
      # Default: dr. Variable: LOCKSTEP_LINKS__<N>__ACLS__MODE.
      # Reload: at once.
      mode: dr
      # Whether permissions on consumer groups are carried over too.
      # Allowed: true, false.
      # Default: true. Variable: LOCKSTEP_LINKS__<N>__ACLS__GROUPS.
      # Reload: at once.
      groups: true
    # Quotas of clients.
    quotas:
      # Whether client quotas are carried over; those of lockstep's own clients never are.
      # Allowed: true, false.
      # Default: false. Variable: LOCKSTEP_LINKS__<N>__QUOTAS__SYNC.
      # Reload: at once.
      sync: false
    # The consumer groups, which are kept on the target where they stand on the source.
    groups:
      # Groups to keep on the target; lockstep's own (lockstep\..*) never are, and an empty list is none.
      # Allowed: a list of RE2 patterns, each for whole names.
      # Default: .*. Variable: LOCKSTEP_LINKS__<N>__GROUPS__INCLUDE.
      # Reload: at once.
      include: [".*"]
      # Groups to leave out; wins over include, and a list given here replaces the default one.
      # Allowed: a list of RE2 patterns, each for whole names.
      # Default: console-consumer-.*,connect-.*,__.*. Variable: LOCKSTEP_LINKS__<N>__GROUPS__EXCLUDE.
      # Reload: at once.
      exclude: ["console-consumer-.*", "connect-.*", "__.*"]
      # Name on the target, where {group} stands for the name on the source.
      # Allowed: text with exactly one {group}; names that begin with lockstep. are refused.
      # Default: {group}. Variable: LOCKSTEP_LINKS__<N>__GROUPS__RENAME.
      # Reload: at once.
      rename: "{group}"
      # Time from one look at the groups to the next.
      # Allowed: a duration with its unit (ms, s, m, h), such as 2s or 1m30s, at least 500ms, at most 1h.
      # Default: 2s. Variable: LOCKSTEP_LINKS__<N>__GROUPS__INTERVAL.
      # Reload: at once.
      interval: "2s"
      # Whether positions are committed on the target; false only shows them translated.
      # Allowed: true, false.
      # Default: true. Variable: LOCKSTEP_LINKS__<N>__GROUPS__SYNC.
      # Reload: at once.
      sync: true
      # A source position that jumps back by more than this is not followed at once, as it may be a mistake.
      # Allowed: a whole number, at least 0.
      # Default: 10000 records. Variable: LOCKSTEP_LINKS__<N>__GROUPS__MAX_REWIND.
      # Reload: at once.
      max_rewind: 10000
      # For how long such a position is not followed, unless lockstep groups accept says so.
      # Allowed: a duration with its unit (ms, s, m, h), such as 2s or 1m30s, at most 720h.
      # Default: 5m. Variable: LOCKSTEP_LINKS__<N>__GROUPS__REWIND_HOLD.
      # Reload: at once.
      rewind_hold: "5m"
      # Groups that read from Kafka and write to Kafka: their offsets are committed on the target only after their output is copied, as those of Kafka Streams applications always are.
      # Allowed: a list of RE2 patterns, each for whole names.
      # Default: empty. Variable: LOCKSTEP_LINKS__<N>__GROUPS__PIPELINES.
      # Reload: at once.
      pipelines: []
    # Topics for programs that read what MirrorMaker 2 writes, such as Java's RemoteClusterUtils.
    mirrormaker:
      # Whether checkpoints, offset syncs and heartbeats are written in MirrorMaker 2's formats.
      # Allowed: true, false.
      # Default: false. Variable: LOCKSTEP_LINKS__<N>__MIRRORMAKER__TOPICS.
      # Reload: by a clean restart of the link.
      topics: false
      # The cluster that offset syncs are written to; source is where MirrorMaker 2 has them, and the only thing that lockstep ever writes there.
      # Allowed: target, source.
      # Default: target. Variable: LOCKSTEP_LINKS__<N>__MIRRORMAKER__OFFSET_SYNCS.
      # Reload: by a clean restart of the link.
      offset_syncs: target
      # What stands between the parts of the topics' names, as MirrorMaker 2's replication.policy.separator.
      # Allowed: letters, digits, dots, underscores and hyphens, at least one, at most 20.
      # Default: .. Variable: LOCKSTEP_LINKS__<N>__MIRRORMAKER__SEPARATOR.
      # Reload: by a clean restart of the link.
      separator: .
    # Bounds for this link.
    limits:
      # Speed of the link in this process; 0 is no limit.
      # Allowed: a number of bytes per second or a size such as 64MiB.
      # Default: 0. Variable: LOCKSTEP_LINKS__<N>__LIMITS__BYTES_PER_SECOND.
      # Reload: at once.
      bytes_per_second: 0
    # How the link's source is left.
    failover:
      # The source under another user, who may keep its writers out (lockstep failover run --planned --fence).
      # Allowed: a name of clusters, or empty for the source itself.
      # Default: empty. Variable: LOCKSTEP_LINKS__<N>__FAILOVER__FENCE_AS.
      # Reload: at once.
      fence_as: ""
    # Rehearsals of a failover while the link runs.
    drill:
      # Time from one drill to the next, which disturbs nothing; lockstep drill run makes one at any time.
      # Allowed: a duration with its unit, such as 168h for a week, at least 10m; 0 for never.
      # Default: 0s. Variable: LOCKSTEP_LINKS__<N>__DRILL__EVERY.
      # Reload: at once.
      every: "0s"

# Programs that a failover runs; each gets the run as JSON on its standard input.
hooks:
  # Run before anything is changed; if it fails, nothing is.
  # Allowed: a program and its arguments, such as [/etc/lockstep/move-dns, backup], or empty for none.
  # Default: empty. Variable: LOCKSTEP_HOOKS__BEFORE_FAILOVER. Flag: --hooks.before_failover.
  # Reload: at once.
  before_failover: []
  # Run when the target is ready for work, such as to point clients at it.
  # Allowed: a program and its arguments, such as [/etc/lockstep/move-dns, backup], or empty for none.
  # Default: empty. Variable: LOCKSTEP_HOOKS__AFTER_FAILOVER. Flag: --hooks.after_failover.
  # Reload: at once.
  after_failover: []
  # How long a program may take.
  # Allowed: a duration with its unit (ms, s, m, h), such as 2s or 1m30s, at least 1s, at most 1h.
  # Default: 1m. Variable: LOCKSTEP_HOOKS__TIMEOUT. Flag: --hooks.timeout.
  # Reload: at once.
  timeout: "1m"

# Dated copies of what clusters hold besides records: positions of groups, topics, settings, permissions, quotas.
snapshots:
  # Where they are kept; processes that share the work need a place that all of them reach.
  # Allowed: a folder, or s3://bucket/folder?region=eu-central-1 (&endpoint=https://host:port for others than Amazon); empty is the folder snapshots in node.data_dir.
  # Default: empty. Variable: LOCKSTEP_SNAPSHOTS__STORE. Flag: --snapshots.store.
  # Reload: at once.
  store: ""
  # How often a running service takes one of each cluster; 0 takes none, and lockstep snapshot create always can.
  # Allowed: a duration with its unit (ms, s, m, h), such as 2s or 1m30s, at most 744h.
  # Default: 0. Variable: LOCKSTEP_SNAPSHOTS__EVERY. Flag: --snapshots.every.
  # Reload: at once.
  every: "0"
  # The clusters that are looked at.
  # Allowed: a list of names of clusters; empty is all.
  # Default: empty. Variable: LOCKSTEP_SNAPSHOTS__CLUSTERS. Flag: --snapshots.clusters.
  # Reload: at once.
  clusters: []
  # So many of each cluster are kept however old they are; the newest good one always is.
  # Allowed: a whole number, at least 1, at most 2147483647.
  # Default: 10 snapshots. Variable: LOCKSTEP_SNAPSHOTS__KEEP_LAST. Flag: --snapshots.keep_last.
  # Reload: at once.
  keep_last: 10
  # Younger ones are kept however many they are; the service removes what is neither.
  # Allowed: a duration with its unit (ms, s, m, h), such as 2s or 1m30s.
  # Default: 720h. Variable: LOCKSTEP_SNAPSHOTS__KEEP_FOR. Flag: --snapshots.keep_for.
  # Reload: at once.
  keep_for: "720h"
