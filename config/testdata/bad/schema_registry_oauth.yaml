clusters:
  a:
    brokers: ["a:9092"]
    schema_registry:
      url: https://a
      token: hunter2
      logical_cluster: "lsrc 1"
      identity_pool_id: "pool 1"
      oauth: {client_id: {a: b}, client_secret: {a: b}, scopes: {a: b}, audience: {a: b}}
  b:
    brokers: ["b:9092"]
    schema_registry:
      url: https://b
      oauth:
        token_url: "https://me:hunter2@idp"
        grant_type: password
        token_ca_file: missing.pem
        token_ca_password: env:NOT_SET
        token_ca_pem: env:NOT_SET
        assertion: env:NOT_SET
        assertion_key_file: missing.pem
        assertion_key_pem: env:NOT_SET
        assertion_key_password: env:NOT_SET
        assertion_key_id: k1
        assertion_issuer: me
        assertion_subject: me
        assertion_audience: idp
        assertion_lifetime: 48h
        assertion_template_file: missing.json
        token_cert_pem: env:NOT_SET
        token_key_pem: env:NOT_SET
        token_keystore_file: missing.jks
        token_keystore_password: env:NOT_SET
        token_key_password: env:NOT_SET
