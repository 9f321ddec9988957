clusters:
  primary: {brokers: ["a:9092"]}
archives:
  - {name: a, source: primry, url: "s3://b/k", topics: {include: [x]}, every: 10ms}
  - {name: a, source: primary, url: "s3://b/k/?region=x", topics: {include: [x]}, encryption: none, key: hunter2, recipients: [age1x]}
  - {name: b, source: primary, url: "s3://u:hunter2@b/k", key: vault.key, recipients: [AGE-SECRET-KEY-hunter2]}
  - {name: c, source: primary, url: /vault, topics: {include: [x]}, key: "file:missing.key"}
  - {name: d, source: primary, url: "file:///vault/", topics: {include: [x]}, encryption: aes}
  - {name: e, source: primary, url: "", topics: {include: [x]}, encryption: none}
  - {name: f, source: primary, url: /f, topics: {include: [x], exclude: ["("]}, groups: {include: ["("], exclude: ["("], pipelines: ["("]}, encryption: none}
