clusters:
  a: {brokers: ["a:9092"]}
  b: {brokers: ["b:9092"]}
links:
  - {name: standby, source: a, target: b, topics: {include: [one]}, repartition: [one]}
  - {name: open, purpose: staging, source: a, target: b, topics: {include: [two]}, repartition: [two], configs: {retention: open}}
  - {name: pattern, purpose: staging, source: a, target: b, topics: {include: [three]}, repartition: ["*"]}
