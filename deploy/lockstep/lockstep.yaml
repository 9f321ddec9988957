# One file for all three nodes. Which of them a process is comes from its environment: LOCKSTEP_NODE__ID.
# A change of this file is taken over while they run; docs/configuration.md has every key.
node: {data_dir: /var/lib/lockstep}
api: # the files are created by the keygen service
  listen: "0.0.0.0:7480"
  tls: {cert_file: /keys/api.crt, key_file: /keys/api.key}
  tokens:
    - {name: viewer, role: viewer, token: "file:/keys/viewer.token"}
    - {name: operator, role: operator, token: "file:/keys/operator.token"}
    - {name: admin, role: admin, token: "file:/keys/admin.token"}
metrics: {listen: "0.0.0.0:7482"} # /metrics for Prometheus, /readyz for the health check
cluster:
  listen: "0.0.0.0:7481"
  peers: ["n1=lockstep-1:7481", "n2=lockstep-2:7481", "n3=lockstep-3:7481"]
  secret: "file:/keys/cluster.secret"
clusters:
  primary: {brokers: ["kafka-primary:9092"]}
  backup: {brokers: ["kafka-backup:9092"]}
links:
  - {name: dr, source: primary, target: backup, topics: {include: [".*"]}}
  - {name: dr-back, reverse_of: dr, source: backup, target: primary, topics: {include: [".*"]}} # idle until a failback
