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
      - topics: [orders]
        sample: 0.1
        sample_by: value.items[*].id
        start: last week
        stop_at: latest
