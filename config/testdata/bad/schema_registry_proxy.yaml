clusters:
  primary: {brokers: ["a:1"], schema_registry: {url: "http://registry.test", proxy: "http://me:hunter2@proxy.test"}}
  backup: {brokers: ["b:1"]}
links:
  - {name: dr, source: primary, target: backup, topics: {include: [".*"]}}
