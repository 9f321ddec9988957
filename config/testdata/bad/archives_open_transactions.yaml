clusters:
  primary: {brokers: ["a:9092"]}
archives:
  - {name: a, source: primary, url: /a, topics: {include: [x]}, encryption: none, open_transactions: 1h}
  - {name: b, source: primary, url: /b, topics: {include: [x]}, encryption: none, open_transactions: -5m}
  - {name: c, source: primary, url: /c, topics: {include: [x]}, encryption: none, open_transactions: 300000}
