# Every section that nodes must agree on, with its defaults. Only keys of the release belong here.
clusters:
  a:
    brokers: ["a:9092"]
    tls: {min_version: "1.2"}
    sasl: {mechanism: scram-sha-512, username: lockstep, password: secret}
    schema_registry:
      url: https://registry-a
      proxy: never
      tls: {min_version: "1.2"}
      oauth: {token_url: "https://tokens/token", client_id: lockstep, client_secret: secret}
  b: {brokers: ["b:9092"], schema_registry: {url: "http://registry-b"}}
  c: {brokers: ["c:9092"]}
links:
  - name: dr
    source: a
    target: b
    topics: {include: [orders]}
    merge_topics: [{topics: [orders], merge: "off"}]
    mirrormaker: {topics: true}
    offsets: preserve
    transactions: whole
    groups: {alarms: false}
  - {name: dr-back, source: b, target: a, topics: {include: [orders]}, reverse_of: dr, offsets: preserve, transactions: whole}
  - name: staging
    purpose: staging
    source: a
    target: c
    topics: {include: [orders, users], renames: [{match: "(.*)", to: "staging.$1"}]}
    start: -24h
    mask_key: 0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef
    rules:
      - {topics: [users], format: json, sample: 0.1, mask: [{field: value.email, with: hash}, {field: value.born, with: form, days: 10}]}
      - {topics: [orders], format: json, strict: true, allow: [value.id as number]}
  - {name: unmarked, source: b, target: c, topics: {include: [bills]}, markers: none}
archives:
  - {name: vault, source: a, url: "s3://bucket/vault", key: AGE-SECRET-KEY-1A, topics: {include: [orders]}}
  - {name: whole, source: a, url: "s3://bucket/whole", key: AGE-SECRET-KEY-1A, topics: {include: [orders]}, transactions: whole}
  - {name: slow, source: a, url: "s3://bucket/slow", key: AGE-SECRET-KEY-1A, topics: {include: [orders]}, open_transactions: 15m}
