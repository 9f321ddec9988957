clusters:
  a: {brokers: ["a:9092"]}
  b: {brokers: ["b:9092"]}
links:
  - {name: one, source: a, target: b, topics: {include: [one]}, mirrormaker: {connect_group: [g], connect_config_topic: "a b", connect_offsets_topic: a/b}}
