node:
  id: n2
  data_dir: /data
api:
  listen: localhost:1
metrics:
  listen: 0.0.0.0:2
  per_lane: false
log:
  level: debug
  format: json
limits:
  buffer_bytes: 16777216
cluster:
  listen: 10.0.0.2:3
  peers:
    - n1=10.0.0.1:3
    - n2=10.0.0.2:3
  tls:
    ca_file: testdata/files/ca.pem
    cert_file: testdata/files/cert.pem
    key_file: testdata/files/key.pem
hooks:
  before_failover:
    - /bin/before
    - --now
  after_failover:
    - /bin/after
  timeout: 5s
clusters:
  a.b:
    brokers:
      - h:1
      - h:2
    client_id: c
    rack: r
    tls:
      ca_file: testdata/files/ca.pem
      cert_file: testdata/files/cert.pem
      key_file: testdata/files/key.pem
      server_name: s
      insecure_skip_verify: true
    sasl:
      mechanism: scram-sha-256
      username: u
      password: '[redacted]'
    seal_by_transaction: true
  c:
    brokers:
      - h:3
    client_id: lockstep
    rack: ""
    tls:
      ca_file: ""
      cert_file: ""
      key_file: ""
      server_name: ""
      insecure_skip_verify: false
    seal_by_transaction: false
links:
  - name: l
    purpose: standby
    source: a.b
    target: c
    reverse_of: ""
    topics:
      include:
        - a
        - b{1,2}
      exclude:
        - c
      rename: x-{topic}
    start: "2026-01-31T08:00:00Z"
    stop_at: ""
    isolation: read_uncommitted
    on_gap: pause
    offsets: map
    transactions: all
    markers: allow
    replication_factor: 3
    configs:
      sync: false
      exclude:
        - d
      force: true
      strict: true
      retention: source
    acls:
      sync: true
      mode: migrate
      groups: false
    quotas:
      sync: true
    schemas:
      sync: false
      interval: 1m
      include: []
      exclude: []
      rewrite_keys: []
      rewrite_values: []
    groups:
      include:
        - e
      exclude:
        - f
      rename: y-{group}
      interval: 10s
      sync: false
      max_rewind: 5
      rewind_hold: 1h30m
      pipelines:
        - g
      connect_sinks: false
      alarms: false
    mirrormaker:
      topics: true
      offset_syncs: source
      separator: __
      policy: ""
      skip: []
      checkpoints_topic: ""
      offset_syncs_topic: ""
      connect_group: ""
      connect_config_topic: ""
      connect_offsets_topic: ""
    drill:
      every: 168h
    verify:
      every: 1h
      bytes_per_second: 1000000
    limits:
      bytes_per_second: 5000000
    merge: 64KiB
    merge_topics:
      - topics:
          - jobs
        merge: "off"
    merge_ignores:
      - probe
    failover:
      fence_as: a.b
    unmasked: []
snapshots:
  store: s3://bucket/folder?region=here
  every: 1h
  clusters:
    - c
  keep_last: 3
  keep_for: 48h
