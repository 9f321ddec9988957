input: {redpanda_migrator: {seed_brokers: ["s:9092"], topics: ['^[^_]'], regexp_topics: true}}
output: {redpanda_migrator: {seed_brokers: ["d:9092"]}}
