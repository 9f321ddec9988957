cluster:
  listen: "h:7481"
  peers: ["n1=h:7481"]
  secret: hunter2
clusters:
  primary: {brokers: ["h:1"]}
  backup: {brokers: ["h:2"]}
links: [{name: dr, source: primary, target: backup, topics: {include: [".*"]}}]
