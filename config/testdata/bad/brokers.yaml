clusters:
  primary:
    brokers:
      - 10.0.0.1
      - kafka:10.0.0.2:9092
      - 10.0.0.3:0
      - :9092
      - "10.0.0.4:kafka"
      - ""
  backup: {brokers: 10.1.0.1:9092}
links:
  - {name: dr, source: primary, target: backup, topics: {include: [".*"]}}
