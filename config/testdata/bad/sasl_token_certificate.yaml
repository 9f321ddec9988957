clusters:
  backup:
    brokers: ["10.1.0.1:9092"]
    sasl:
      mechanism: oauthbearer
      token_url: https://login.example/token
      token_key_pem: env:UNSET
      token_key_password: env:UNSET
  primary:
    brokers: ["10.2.0.1:9092"]
    sasl:
      mechanism: oauthbearer
      token_url: https://login.example/token
      grant_type: jwt-bearer
      token_keystore_file: none.p12
      token_keystore_password: env:UNSET
links:
  - {name: dr, source: primary, target: backup, topics: {include: [".*"]}}
