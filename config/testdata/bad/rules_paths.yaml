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
        keep: 'value.country = "DE"'
        allow:
          - key
          - email
        mask:
          - {field: "value.cards[0].no", with: remove}
          - {field: value.address, with: remove}
          - {field: value.address.street, with: remove}
      - topics: [b]
        format: text
        key_format: long
        keep: 'timestamp'
        mask:
          - {field: value.email, with: remove}
          - {field: key.id, with: remove}
      - topics: [c]
        format: avro
        key_format: protobuf
        allow: [value.id]
        strict: true
