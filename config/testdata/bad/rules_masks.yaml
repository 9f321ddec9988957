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
          - {with: remove}
          - {field: value.a, with: scramble}
          - {field: value.b, with: remove, value: x}
          - {field: value.c, with: remove, n: 4}
          - {field: value.d, with: last}
          - {field: value.e, with: constant}
          - {field: value.f, tag: PII, with: remove}
          - {field: value.g, with: remove, optional: perhaps}
          - {field: "", tag: "", with: remove}
