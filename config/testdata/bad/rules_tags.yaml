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
        allow: [key, "value.**.id"]
      - topics: [b]
        mask:
          - {tag: PII, with: remove}
          - {tag: PII, with: last, n: 4}
          - {tag: ID, with: hash}
          - {field: "value.**.email", with: remove}
          - {field: "value.**.email", with: remove}
          - {field: value.email, with: remove, optional: true}
      - topics: [c]
        format: text
        mask: [{tag: PII, with: remove}]
      - topics: [d]
        format: text
        key_format: json
        mask: [{tag: PII, with: remove}]
