clusters:
  primary: {brokers: ["a:9092"]}
  backup: {brokers: ["b:9092"]}
links:
  - {name: dr, source: primary, target: backup, topics: {include: [x]}, transactions: whole, markers: none}
