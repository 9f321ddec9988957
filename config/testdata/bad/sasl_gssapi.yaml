clusters:
  primary:
    brokers: ["10.0.0.1:9092"]
    sasl:
      mechanism: gssapi
      principal: dr@A@B
      keytab_file: none.keytab
      service_name: kafka/b1.example@EXAMPLE.COM
      krb5_conf_file: none.conf
  backup:
    brokers: ["10.1.0.1:9092"]
    sasl: {mechanism: gssapi, password: hunter2}
links:
  - {name: dr, source: primary, target: backup, topics: {include: [".*"]}}
