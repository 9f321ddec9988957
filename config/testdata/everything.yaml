# Every key, none with its default. PW is a variable of the test.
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
  buffer_bytes: 16MiB
cluster:
  listen: 10.0.0.2:3
  peers: [n1=10.0.0.1:3, n2=10.0.0.2:3]
  tls:
    ca_file: testdata/files/ca.pem
    cert_file: testdata/files/cert.pem
    key_file: testdata/files/key.pem
clusters:
  a.b:
    brokers: ["h:1", "h:2"]
    client_id: c
    rack: r
    seal_by_transaction: true
    tls:
      ca_file: testdata/files/ca.pem
      cert_file: testdata/files/cert.pem
      key_file: testdata/files/key.pem
      server_name: s
      insecure_skip_verify: true
    sasl:
      mechanism: scram-sha-256
      username: u
      password: env:PW
  c:
    brokers: ["h:3"]
    tls: {}
links:
  - name: l
    source: a.b
    target: c
    topics:
      include: [a, "b{1,2}"]
      exclude: [c]
      rename: x-{topic}
    start: 2026-01-31T08:00:00Z
    isolation: read_uncommitted
    on_gap: pause
    replication_factor: 3
    configs:
      sync: false
      exclude: [d]
      force: true
      strict: true
      retention: source
    acls:
      sync: true
      mode: migrate
      groups: false
    quotas:
      sync: true
    groups:
      include: [e]
      exclude: [f]
      rename: y-{group}
      interval: 10s
      sync: false
      max_rewind: 5
      rewind_hold: 1h30m
      alarms: false
      pipelines: [g]
    mirrormaker:
      topics: true
      offset_syncs: source
      separator: "__"
    drill:
      every: 168h
    merge: 64KiB
    merge_topics:
      - topics: [jobs]
        merge: off
    merge_ignores: [probe]
    verify:
      every: 1h
      bytes_per_second: 1MB/s
    limits:
      bytes_per_second: 5MB/s
    failover:
      fence_as: a.b
hooks:
  before_failover: [/bin/before, --now]
  after_failover: [/bin/after]
  timeout: 5s
snapshots:
  store: s3://bucket/folder?region=here
  every: 1h
  clusters: [c]
  keep_last: 3
  keep_for: 48h
