clusters:
  primary: {brokers: ["10.0.0.1:9092"]}
  backup: {brokers: ["10.1.0.1:9092"]}
links:
  - {name: dr, source: primary, target: backup, topics: {include: [".*"]}}
api:
  tls: {cert_file: testdata/files/none.pem}
  tokens: hunter2-hunter2-hunter2
