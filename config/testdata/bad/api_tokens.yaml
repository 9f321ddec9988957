clusters:
  primary: {brokers: ["10.0.0.1:9092"]}
  backup: {brokers: ["10.1.0.1:9092"]}
links:
  - {name: dr, source: primary, target: backup, topics: {include: [".*"]}}
api:
  listen: 0.0.0.0:7480
  tokens:
    - {name: ann, role: admin, token: hunter2-hunter2-hunter2}
    - {name: ann, role: viewer, token: hunter2}
    - {name: bob, role: root, token: hunter2-hunter2-hunter2}
    - {name: eve, role: viewer, token: "hunter2 hunter2 hunter2"}
    - {name: max, role: viewer, token: ""}
    - {name: ida, role: viewer, token:hunter2-hunter2-hunter3}
    - {name: joe, role: viewer, token: hunter2-hunter2-hunter4,hunter2}
    - hunter2-hunter2-hunter5
