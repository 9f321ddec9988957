clusters:
  primary: {brokers: ["a:9092"]}
archives:
  - {name: a, source: primary, url: /a, topics: {include: [x]}, encryption: none, transactions: hole}
