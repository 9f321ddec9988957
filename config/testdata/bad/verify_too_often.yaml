clusters:
  primary: {brokers: ["10.0.0.1:9092"]}
  backup: {brokers: ["10.1.0.1:9092"]}
links:
  - {name: dr, source: primary, target: backup, topics: {include: ["a"]}, verify: {every: 500ms}}
  - {name: dr2, source: primary, target: backup, topics: {include: ["b"]}, verify: {bytes_per_second: -1}}
  - {name: dr3, source: primary, target: backup, topics: {include: ["c"]}, verify: {every: 1s}}
