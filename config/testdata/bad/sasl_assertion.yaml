clusters:
  primary:
    brokers: ["10.0.0.1:9092"]
    sasl:
      mechanism: oauthbearer
      token_url: https://login.example/token
      grant_type: password
      assertion: file:none.jwt
      assertion_key_pem: hunter2
      assertion_key_password: hunter2
      assertion_key_id: a
      assertion_issuer: a
      assertion_subject: a
      assertion_audience: a
      assertion_lifetime: 300
      assertion_template_file: none.json
  backup:
    brokers: ["10.3.0.1:9092"]
    sasl: {mechanism: oauthbearer, token_url: "https://login.example/token", client_secret: hunter2, assertion_key_pem: hunter2}
links:
  - {name: dr, source: primary, target: backup, topics: {include: [".*"]}}
