clusters:
  primary: {brokers: ["10.0.0.1:9092"]}
  backup: {brokers: ["10.1.0.1:9092"]}
links:
  - name: dr
    source: primary
    target: backup
    topics: {include: [x]}
    isolation: read_comitted
    on_gap: skip
    replication_factor: 32768
    configs:
      sync: maybe
      exclude: ['(']
    limits:
      bytes_per_second: fast
    offsets: keep
