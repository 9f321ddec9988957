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
        mask:
          - {field: value.a, with: noise, days: 7}
          - {field: value.b, with: name, unit: days}
          - {field: value.c, with: date, fraction: 0.1}
          - {field: value.d, with: date, days: 4000}
          - {field: value.e, with: date, unit: weeks}
          - {field: value.f, with: noise, fraction: 10}
