clusters:
  primary: {brokers: ["10.0.0.1:9092"]}
  backup: {brokers: ["10.1.0.1:9092"]}
links:
  - name: dr
    source: primary
    target: backup
    topics:
      include: ['.*']
      exclude: ['orders, payments', 'internal-*', 'tmp\.*', 'tmp-.*', 'a{1,2}', 'x-*y', '[a ]b']
    groups:
      exclude: ['test_*', 'a, b']
    configs:
      exclude: ['retention.ms,retention.bytes']
