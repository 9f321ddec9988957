clusters:
  prod: {brokers: ["a:1"]}
  staging: {brokers: ["b:1"]}
links:
  - name: staging
    purpose: staging
    source: prod
    target: staging
    topics: {include: [".*"]}
    rules:
      - topics: [a]
        allow: [key, value.id as number]
      - topics: [b]
        strict: true
        sample: 0.5
      - topics: [c]
        strict: true
        allow: [key as any, value.id as integer, value.n as, "value.a[json][json][json][json][json].b", "headers['a'][json]"]
        mask: [{field: "value.after[json]", with: remove}, {field: "value.**[json].a", with: remove}]
      - topics: [d]
        strict: true
        allow: [key as string]
