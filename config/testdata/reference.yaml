# Every key of lockstep's configuration, with its default. The values of required keys are examples.
#
# Each key is taken from the defaults, this file, the environment and the flags; the later one wins. Variables are
# called LOCKSTEP_ and the key, with two underscores between levels. <NAME> is a cluster's name in any case, with _ for
# a dot or hyphen; <N> is a link's or archive's number from 0, or its name in the file written likewise. A list in a variable is
# "a,b" or, when an entry has a comma, ["a","b"].
#
# Sizes are numbers of bytes, or numbers with KiB, MiB, GiB, TiB (powers of 1024) or kB, MB, GB, TB (powers of 1000).
# Durations have units: 500ms, 2s, 5m, 1h30m.
# Patterns are RE2 and match whole names. Files are found from the folder where lockstep was started.
#
# A running service takes over a changed file within seconds, and on SIGHUP at once. A file with faults changes nothing.
# "Reload" says what a changed key means for what runs; lanes that it does not concern are not disturbed.
#
# Never copied unless named literally in topics.include: __.*, lockstep\..*, and what MirrorMaker 2 keeps for itself:
# mm2-offset-syncs.*internal, mm2-(configs|offsets|status)\..*\.internal, .*\.checkpoints\.internal, heartbeats.
# The brokers' own topics, such as __consumer_offsets, are never copied.

# This process.
node:
  # Name of this node, unique in its cluster.
  # Allowed: letters, digits, dots, underscores and hyphens, at most 100 characters.
  # Default: n1. Variable: LOCKSTEP_NODE__ID. Flag: --node.id.
  # Reload: needs a restart.
  id: n1
  # Directory for this node's files, created if missing.
  # Allowed: a folder.
  # Default: ./data. Variable: LOCKSTEP_NODE__DATA_DIR. Flag: --node.data_dir.
  # Reload: needs a restart.
  data_dir: ./data

# The HTTP API, which the command line also uses.
api:
  # Address of the API; any but loopback needs tls and tokens.
  # Allowed: host:port; port 0 takes a free one.
  # Default: 127.0.0.1:7480. Variable: LOCKSTEP_API__LISTEN. Flag: --api.listen.
  # Reload: needs a restart.
  listen: "127.0.0.1:7480"
  # # HTTPS.
  # tls:
    # # Certificate, reloaded when it changes.
    # # Allowed: a PEM file.
    # # Required. Variable: LOCKSTEP_API__TLS__CERT_FILE. Flag: --api.tls.cert_file.
    # # Reload: needs a restart.
    # cert_file: /etc/lockstep/api.pem
    # # Its private key.
    # # Allowed: a PEM file.
    # # Required. Variable: LOCKSTEP_API__TLS__KEY_FILE. Flag: --api.tls.key_file.
    # # Reload: needs a restart.
    # key_file: /etc/lockstep/api.key
  # # Bearer tokens.
  # tokens:
    # # Name in the audit log.
    # # Allowed: letters, digits, dots, underscores and hyphens, at most 100 characters.
    # # Required. Variable: LOCKSTEP_API__TOKENS__<N>__NAME.
    # # Reload: immediately.
    # - name: oncall
      # # Its role.
      # # Allowed: viewer, operator, admin.
      # # Required. Variable: LOCKSTEP_API__TOKENS__<N>__ROLE.
      # # Reload: immediately.
      # role: operator
      # # At least 16 characters.
      # # Allowed: env:NAME, file:PATH (reloaded when it changes), or the token itself.
      # # Required. Variable: LOCKSTEP_API__TOKENS__<N>__TOKEN.
      # # Reload: immediately.
      # token: "env:ONCALL_TOKEN"

# A second listener, for monitoring.
metrics:
  # Address that serves only /metrics, /healthz and /readyz.
  # Allowed: host:port, or empty for off; port 0 takes a free one.
  # Default: empty. Variable: LOCKSTEP_METRICS__LISTEN. Flag: --metrics.listen.
  # Reload: needs a restart.
  listen: ""
  # Export series per partition; false sums them per link.
  # Allowed: true, false.
  # Default: true. Variable: LOCKSTEP_METRICS__PER_LANE. Flag: --metrics.per_lane.
  # Reload: needs a restart.
  per_lane: true

# Logging, to standard error.
log:
  # Lowest level that is logged.
  # Allowed: debug, info, warn, error.
  # Default: info. Variable: LOCKSTEP_LOG__LEVEL. Flag: --log.level.
  # Reload: immediately.
  level: info
  # Format of log lines.
  # Allowed: text, json.
  # Default: text. Variable: LOCKSTEP_LOG__FORMAT. Flag: --log.format.
  # Reload: needs a restart.
  format: text

# Limits for the entire process.
limits:
  # Memory for records in transit; half is reserved for garbage collection.
  # Allowed: a number of bytes or a size such as 64MiB, at least 16MiB.
  # Default: 256MiB. Variable: LOCKSTEP_LIMITS__BUFFER_BYTES. Flag: --limits.buffer_bytes.
  # Reload: immediately.
  buffer_bytes: 256MiB

# Nodes that share the work; omit it for a single node.
cluster:
  # Address on which this node listens for its peers.
  # Allowed: host:port such as 10.0.0.11:7481, or empty without peers.
  # Default: empty. Variable: LOCKSTEP_CLUSTER__LISTEN. Flag: --cluster.listen.
  # Reload: needs a restart.
  listen: ""
  # All nodes, including this one.
  # Allowed: a list of id=host:port such as n1=10.0.0.11:7481.
  # Default: empty. Variable: LOCKSTEP_CLUSTER__PEERS. Flag: --cluster.peers.
  # Reload: needs a restart.
  peers: []
  # Authenticates and encrypts connections between nodes.
  # Allowed: env:NAME, file:PATH or the value: at least 32 random characters, such as the output of: openssl rand -hex 32.
  # Default: empty. Variable: LOCKSTEP_CLUSTER__SECRET.
  # Reload: needs a restart.
  secret: ""
  # # Certificates, in place of cluster.secret.
  # tls:
    # # CA that signs only the nodes' certificates.
    # # Allowed: a PEM file.
    # # Required. Variable: LOCKSTEP_CLUSTER__TLS__CA_FILE. Flag: --cluster.tls.ca_file.
    # # Reload: needs a restart.
    # ca_file: /etc/lockstep/ca.pem
    # # This node's certificate, with its node.id as a DNS name.
    # # Allowed: a PEM file.
    # # Required. Variable: LOCKSTEP_CLUSTER__TLS__CERT_FILE. Flag: --cluster.tls.cert_file.
    # # Reload: needs a restart.
    # cert_file: /etc/lockstep/n1.pem
    # # Private key of cert_file.
    # # Allowed: a PEM file.
    # # Required. Variable: LOCKSTEP_CLUSTER__TLS__KEY_FILE. Flag: --cluster.tls.key_file.
    # # Reload: needs a restart.
    # key_file: /etc/lockstep/n1.key

# The Kafka clusters.
clusters:
  # One Kafka cluster.
  primary:
    # Bootstrap servers, unless properties has them.
    # Allowed: a list of host:port.
    # Required. Variable: LOCKSTEP_CLUSTERS__<NAME>__BROKERS.
    # Reload: automatic link restart.
    brokers: ["10.0.0.1:9092"]
    # Source of brokers, tls and sasl, reloaded when it changes; keys given here win.
    # Allowed: a Java client.properties file, or empty.
    # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__PROPERTIES.
    # Reload: automatic link restart.
    properties: ""
    # Prefix of Lockstep's client ids.
    # Allowed: text without spaces and control characters.
    # Default: lockstep. Variable: LOCKSTEP_CLUSTERS__<NAME>__CLIENT_ID.
    # Reload: automatic link restart.
    client_id: lockstep
    # Rack of this node, for fetching from a nearby replica.
    # Allowed: a broker.rack of the cluster, or empty.
    # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__RACK.
    # Reload: automatic link restart.
    rack: ""
    # Seal by transaction although this target does not offer WriteTxnMarkers; it may crash a Redpanda broker.
    # Allowed: true, false.
    # Default: false. Variable: LOCKSTEP_CLUSTERS__<NAME>__SEAL_BY_TRANSACTION.
    # Reload: automatic link restart.
    seal_by_transaction: false
    # # TLS to the brokers; "tls: {}" enables it with the system's CAs.
    # tls:
      # # CAs that sign the brokers' certificates.
      # # Allowed: a PEM file, or empty for the system's authorities.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__TLS__CA_FILE.
      # # Reload: automatic link restart.
      # ca_file: ""
      # # Client certificate; needs key_file.
      # # Allowed: a PEM file, or empty.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__TLS__CERT_FILE.
      # # Reload: automatic link restart.
      # cert_file: ""
      # # Private key of cert_file.
      # # Allowed: a PEM file, or empty.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__TLS__KEY_FILE.
      # # Reload: automatic link restart.
      # key_file: ""
      # # In place of ca_file.
      # # Allowed: env:NAME, file:PATH, or the PEM text itself.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__TLS__CA_PEM.
      # # Reload: automatic link restart.
      # ca_pem: ""
      # # In place of cert_file.
      # # Allowed: env:NAME, file:PATH, or the PEM text itself.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__TLS__CERT_PEM.
      # # Reload: automatic link restart.
      # cert_pem: ""
      # # In place of key_file.
      # # Allowed: env:NAME, file:PATH, or the PEM text itself.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__TLS__KEY_PEM.
      # # Reload: automatic link restart.
      # key_pem: ""
      # # Trust store, in place of ca_file; its content decides its type.
      # # Allowed: a JKS, PKCS12 or PEM file, or empty.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__TLS__TRUSTSTORE_FILE.
      # # Reload: automatic link restart.
      # truststore_file: ""
      # # Password of truststore_file; optional for JKS.
      # # Allowed: env:NAME, file:PATH (read again for new connections), or the password itself.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__TLS__TRUSTSTORE_PASSWORD.
      # # Reload: automatic link restart.
      # truststore_password: ""
      # # Key store, in place of cert_file and key_file; its content decides its type.
      # # Allowed: a JKS, PKCS12 or PEM file, or empty.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__TLS__KEYSTORE_FILE.
      # # Reload: automatic link restart.
      # keystore_file: ""
      # # Password of keystore_file.
      # # Allowed: env:NAME, file:PATH (read again for new connections), or the password itself.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__TLS__KEYSTORE_PASSWORD.
      # # Reload: automatic link restart.
      # keystore_password: ""
      # # Password of an encrypted private key; in a store it defaults to keystore_password.
      # # Allowed: env:NAME, file:PATH (read again for new connections), or the password itself.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__TLS__KEY_PASSWORD.
      # # Reload: automatic link restart.
      # key_password: ""
      # # Host name expected in the brokers' certificates.
      # # Allowed: a host name, or empty for each broker's own.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__TLS__SERVER_NAME.
      # # Reload: automatic link restart.
      # server_name: ""
      # # Accept any certificate of the trusted CAs, whatever host it names.
      # # Allowed: true, false.
      # # Default: false. Variable: LOCKSTEP_CLUSTERS__<NAME>__TLS__SKIP_HOSTNAME_VERIFICATION.
      # # Reload: automatic link restart.
      # skip_hostname_verification: false
      # # Accept any certificate, which allows interception.
      # # Allowed: true, false.
      # # Default: false. Variable: LOCKSTEP_CLUSTERS__<NAME>__TLS__INSECURE_SKIP_VERIFY.
      # # Reload: automatic link restart.
      # insecure_skip_verify: false
      # # Lowest TLS version.
      # # Allowed: 1.2, 1.3, or empty for 1.2.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__TLS__MIN_VERSION.
      # # Reload: automatic link restart.
      # min_version: ""
    # # SASL authentication.
    # sasl:
      # # SASL mechanism; plain and oauthbearer are unsafe without TLS.
      # # Allowed: plain, scram-sha-256, scram-sha-512, oauthbearer, aws-msk-iam, gssapi.
      # # Required. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__MECHANISM.
      # # Reload: automatic link restart.
      # mechanism: scram-sha-512
      # # User name; required for plain and scram.
      # # Allowed: a user name.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__USERNAME.
      # # Reload: automatic link restart.
      # username: lockstep
      # # Password, which is never printed; required for plain and scram.
      # # Allowed: env:NAME, file:PATH (read again for new connections), or the password itself.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__PASSWORD.
      # # Reload: automatic link restart.
      # password: "env:KAFKA_PASSWORD"
      # # For oauthbearer: a token that another program renews, in place of token_url.
      # # Allowed: file:PATH (read again for each login), env:NAME, or the token itself.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__TOKEN.
      # # Reload: automatic link restart.
      # token: ""
      # # For oauthbearer: the token endpoint.
      # # Allowed: an https or http URL.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__TOKEN_URL.
      # # Reload: automatic link restart.
      # token_url: ""
      # # Required with token_url, unless an assertion names the client.
      # # Allowed: an OAuth client id.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__CLIENT_ID.
      # # Reload: automatic link restart.
      # client_id: ""
      # # Required with token_url, unless there is an assertion or a client certificate.
      # # Allowed: env:NAME, file:PATH (read again for each token), or the secret itself.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__CLIENT_SECRET.
      # # Reload: automatic link restart.
      # client_secret: ""
      # # Scopes to request from token_url.
      # # Allowed: a list of scopes.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__SCOPES.
      # # Reload: automatic link restart.
      # scopes: []
      # # Audience to request from token_url.
      # # Allowed: an audience, or empty.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__AUDIENCE.
      # # Reload: automatic link restart.
      # audience: ""
      # # CAs that sign the certificate of token_url.
      # # Allowed: a JKS, PKCS12 or PEM file, or empty for the system's authorities.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__TOKEN_CA_FILE.
      # # Reload: automatic link restart.
      # token_ca_file: ""
      # # Password of token_ca_file.
      # # Allowed: env:NAME, file:PATH (read again for new connections), or the password itself.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__TOKEN_CA_PASSWORD.
      # # Reload: automatic link restart.
      # token_ca_password: ""
      # # In place of token_ca_file.
      # # Allowed: env:NAME, file:PATH, or the PEM text itself.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__TOKEN_CA_PEM.
      # # Reload: automatic link restart.
      # token_ca_pem: ""
      # # For oauthbearer: SASL extensions sent to the brokers.
      # # Allowed: a section such as {logicalCluster: lkc-1}, or a list of name=value.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__EXTENSIONS.
      # # Reload: automatic link restart.
      # extensions: []
      # # For aws-msk-iam: the cluster's region; defaults to the one in the brokers' names, then to the AWS SDK's.
      # # Allowed: a region such as eu-west-1, or empty.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__REGION.
      # # Reload: automatic link restart.
      # region: ""
      # # For aws-msk-iam: the source of credentials; defaults to the AWS SDK's credential chain.
      # # Allowed: a profile of the AWS configuration files, or empty.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__PROFILE.
      # # Reload: automatic link restart.
      # profile: ""
      # # For aws-msk-iam: a role to assume with those credentials.
      # # Allowed: arn:aws:iam::ACCOUNT:role/NAME, or empty.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__ROLE_ARN.
      # # Reload: automatic link restart.
      # role_arn: ""
      # # Session name for role_arn, or else for the role of the profile or web identity.
      # # Allowed: 2 to 64 letters, digits and _+=,.@-, or empty for lockstep.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__ROLE_SESSION_NAME.
      # # Reload: automatic link restart.
      # role_session_name: ""
      # # External id that role_arn requires.
      # # Allowed: text without spaces, or empty.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__EXTERNAL_ID.
      # # Reload: automatic link restart.
      # external_id: ""
      # # Region of the STS endpoint for role_arn.
      # # Allowed: a region, or empty for the cluster's.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__STS_REGION.
      # # Reload: automatic link restart.
      # sts_region: ""
      # # For token_url: client_credentials, or jwt-bearer to send the assertion as the grant.
      # # Allowed: client_credentials, jwt-bearer, or empty for client_credentials.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__GRANT_TYPE.
      # # Reload: automatic link restart.
      # grant_type: ""
      # # For token_url: a JWT that another program signs and renews.
      # # Allowed: file:PATH (read again for each token), env:NAME, or the JWT itself.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__ASSERTION.
      # # Reload: automatic link restart.
      # assertion: ""
      # # For token_url: an RSA or P-256 private key that signs assertions.
      # # Allowed: a PEM file, or empty.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__ASSERTION_KEY_FILE.
      # # Reload: automatic link restart.
      # assertion_key_file: ""
      # # In place of assertion_key_file.
      # # Allowed: env:NAME, file:PATH, or the PEM text itself.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__ASSERTION_KEY_PEM.
      # # Reload: automatic link restart.
      # assertion_key_pem: ""
      # # Password of assertion_key_file.
      # # Allowed: env:NAME, file:PATH (read again for new connections), or the password itself.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__ASSERTION_KEY_PASSWORD.
      # # Reload: automatic link restart.
      # assertion_key_password: ""
      # # The assertion's kid header.
      # # Allowed: a key id, or empty.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__ASSERTION_KEY_ID.
      # # Reload: automatic link restart.
      # assertion_key_id: ""
      # # Its iss claim; defaults to client_id.
      # # Allowed: an issuer, or empty.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__ASSERTION_ISSUER.
      # # Reload: automatic link restart.
      # assertion_issuer: ""
      # # Its sub claim; defaults to client_id.
      # # Allowed: a subject, or empty.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__ASSERTION_SUBJECT.
      # # Reload: automatic link restart.
      # assertion_subject: ""
      # # Its aud claim; defaults to token_url.
      # # Allowed: an audience, or empty.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__ASSERTION_AUDIENCE.
      # # Reload: automatic link restart.
      # assertion_audience: ""
      # # Its lifetime; 0 is 5m.
      # # Allowed: a duration with its unit, at most 24h.
      # # Default: 0s. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__ASSERTION_LIFETIME.
      # # Reload: automatic link restart.
      # assertion_lifetime: "0s"
      # # Further headers and claims, which win over the keys above.
      # # Allowed: a JSON file with the objects header and payload, or empty.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__ASSERTION_TEMPLATE_FILE.
      # # Reload: automatic link restart.
      # assertion_template_file: ""
      # # Client certificate for token_url.
      # # Allowed: env:NAME, file:PATH, or the PEM text itself.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__TOKEN_CERT_PEM.
      # # Reload: automatic link restart.
      # token_cert_pem: ""
      # # Private key of token_cert_pem.
      # # Allowed: env:NAME, file:PATH, or the PEM text itself.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__TOKEN_KEY_PEM.
      # # Reload: automatic link restart.
      # token_key_pem: ""
      # # Key store, in place of token_cert_pem and token_key_pem.
      # # Allowed: a JKS, PKCS12 or PEM file, or empty.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__TOKEN_KEYSTORE_FILE.
      # # Reload: automatic link restart.
      # token_keystore_file: ""
      # # Password of token_keystore_file.
      # # Allowed: env:NAME, file:PATH (read again for new connections), or the password itself.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__TOKEN_KEYSTORE_PASSWORD.
      # # Reload: automatic link restart.
      # token_keystore_password: ""
      # # Password of that certificate's private key.
      # # Allowed: env:NAME, file:PATH (read again for new connections), or the password itself.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__TOKEN_KEY_PASSWORD.
      # # Reload: automatic link restart.
      # token_key_password: ""
      # # Kerberos principal; required for gssapi.
      # # Allowed: NAME@REALM, NAME/HOST@REALM, or a name in the default realm.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__PRINCIPAL.
      # # Reload: automatic link restart.
      # principal: ""
      # # Keytab of principal; required for gssapi.
      # # Allowed: a keytab, which ktutil or kadmin creates; not a ticket cache.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__KEYTAB_FILE.
      # # Reload: automatic link restart.
      # keytab_file: ""
      # # For gssapi: the brokers' service name; defaults to kafka.
      # # Allowed: the part before the slash in the brokers' principals, or empty for kafka.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__SERVICE_NAME.
      # # Reload: automatic link restart.
      # service_name: ""
      # # For gssapi: defaults to KRB5_CONFIG, then to /etc/krb5.conf.
      # # Allowed: a krb5.conf, or empty.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__KRB5_CONF_FILE.
      # # Reload: automatic link restart.
      # krb5_conf_file: ""
    # # Registry with Confluent's API.
    # schema_registry:
      # # Its address.
      # # Allowed: an https or http URL.
      # # Required. Variable: LOCKSTEP_CLUSTERS__<NAME>__SCHEMA_REGISTRY__URL.
      # # Reload: automatic link restart.
      # url: "https://registry.example:8081"
      # # For basic login.
      # # Allowed: a user name.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SCHEMA_REGISTRY__USERNAME.
      # # Reload: automatic link restart.
      # username: ""
      # # For basic login.
      # # Allowed: env:NAME, file:PATH (read again for new connections), or the password itself.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SCHEMA_REGISTRY__PASSWORD.
      # # Reload: automatic link restart.
      # password: ""
      # # For bearer login.
      # # Allowed: env:NAME, file:PATH (read again for new connections), or the password itself.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SCHEMA_REGISTRY__TOKEN.
      # # Reload: automatic link restart.
      # token: ""
      # # The keys of clusters.*.tls, for an https URL.
      # tls:
        # # CAs that sign the registry's certificates.
        # # Allowed: a PEM file, or empty for the system's authorities.
        # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SCHEMA_REGISTRY__TLS__CA_FILE.
        # # Reload: automatic link restart.
        # ca_file: ""
        # # Client certificate; needs key_file.
        # # Allowed: a PEM file, or empty.
        # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SCHEMA_REGISTRY__TLS__CERT_FILE.
        # # Reload: automatic link restart.
        # cert_file: ""
        # # Private key of cert_file.
        # # Allowed: a PEM file, or empty.
        # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SCHEMA_REGISTRY__TLS__KEY_FILE.
        # # Reload: automatic link restart.
        # key_file: ""
        # # In place of ca_file.
        # # Allowed: env:NAME, file:PATH, or the PEM text itself.
        # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SCHEMA_REGISTRY__TLS__CA_PEM.
        # # Reload: automatic link restart.
        # ca_pem: ""
        # # In place of cert_file.
        # # Allowed: env:NAME, file:PATH, or the PEM text itself.
        # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SCHEMA_REGISTRY__TLS__CERT_PEM.
        # # Reload: automatic link restart.
        # cert_pem: ""
        # # In place of key_file.
        # # Allowed: env:NAME, file:PATH, or the PEM text itself.
        # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SCHEMA_REGISTRY__TLS__KEY_PEM.
        # # Reload: automatic link restart.
        # key_pem: ""
        # # Trust store, in place of ca_file; its content decides its type.
        # # Allowed: a JKS, PKCS12 or PEM file, or empty.
        # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SCHEMA_REGISTRY__TLS__TRUSTSTORE_FILE.
        # # Reload: automatic link restart.
        # truststore_file: ""
        # # Password of truststore_file; optional for JKS.
        # # Allowed: env:NAME, file:PATH (read again for new connections), or the password itself.
        # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SCHEMA_REGISTRY__TLS__TRUSTSTORE_PASSWORD.
        # # Reload: automatic link restart.
        # truststore_password: ""
        # # Key store, in place of cert_file and key_file; its content decides its type.
        # # Allowed: a JKS, PKCS12 or PEM file, or empty.
        # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SCHEMA_REGISTRY__TLS__KEYSTORE_FILE.
        # # Reload: automatic link restart.
        # keystore_file: ""
        # # Password of keystore_file.
        # # Allowed: env:NAME, file:PATH (read again for new connections), or the password itself.
        # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SCHEMA_REGISTRY__TLS__KEYSTORE_PASSWORD.
        # # Reload: automatic link restart.
        # keystore_password: ""
        # # Password of an encrypted private key; in a store it defaults to keystore_password.
        # # Allowed: env:NAME, file:PATH (read again for new connections), or the password itself.
        # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SCHEMA_REGISTRY__TLS__KEY_PASSWORD.
        # # Reload: automatic link restart.
        # key_password: ""
        # # Host name expected in the registry's certificates.
        # # Allowed: a host name, or empty for that of url.
        # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SCHEMA_REGISTRY__TLS__SERVER_NAME.
        # # Reload: automatic link restart.
        # server_name: ""
        # # Accept any certificate of the trusted CAs, whatever host it names.
        # # Allowed: true, false.
        # # Default: false. Variable: LOCKSTEP_CLUSTERS__<NAME>__SCHEMA_REGISTRY__TLS__SKIP_HOSTNAME_VERIFICATION.
        # # Reload: automatic link restart.
        # skip_hostname_verification: false
        # # Accept any certificate, which allows interception.
        # # Allowed: true, false.
        # # Default: false. Variable: LOCKSTEP_CLUSTERS__<NAME>__SCHEMA_REGISTRY__TLS__INSECURE_SKIP_VERIFY.
        # # Reload: automatic link restart.
        # insecure_skip_verify: false
        # # Lowest TLS version.
        # # Allowed: 1.2, 1.3, or empty for 1.2.
        # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SCHEMA_REGISTRY__TLS__MIN_VERSION.
        # # Reload: automatic link restart.
        # min_version: ""
  backup: {brokers: ["10.1.0.1:9092"]}

# The links, each from one cluster to another; required unless there are archives.
links:
  # Name of the link; changing it loses the link's state topic.
  # Allowed: letters, digits, dots, underscores and hyphens, at most 100 characters.
  # Required. Variable: LOCKSTEP_LINKS__<N>__NAME.
  # Reload: automatic link restart.
  - name: dr
    # A staging link may have rules, and refuses failover.
    # Allowed: standby, staging.
    # Default: standby. Variable: LOCKSTEP_LINKS__<N>__PURPOSE.
    # Reload: automatic link restart.
    purpose: standby
    # Cluster to copy from.
    # Allowed: a name of clusters.
    # Required. Variable: LOCKSTEP_LINKS__<N>__SOURCE.
    # Reload: automatic link restart.
    source: primary
    # Cluster to copy to.
    # Allowed: a name of clusters, not the source.
    # Required. Variable: LOCKSTEP_LINKS__<N>__TARGET.
    # Reload: automatic link restart.
    target: backup
    # Makes this the reverse link of another, idle until a failback.
    # Allowed: the name of a link between the same clusters in the other direction, or empty.
    # Default: empty. Variable: LOCKSTEP_LINKS__<N>__REVERSE_OF.
    # Reload: automatic link restart.
    reverse_of: ""
    # Which topics are copied, and under which names.
    topics:
      # Topics to copy; internal ones (__.*, lockstep\..*, MirrorMaker 2's own, heartbeats) must be named literally.
      # Allowed: a list of RE2 patterns, each for whole names.
      # Required. Variable: LOCKSTEP_LINKS__<N>__TOPICS__INCLUDE.
      # Reload: immediately.
      include: [".*"]
      # Topics to skip; overrides include.
      # Allowed: a list of RE2 patterns, each for whole names.
      # Default: empty. Variable: LOCKSTEP_LINKS__<N>__TOPICS__EXCLUDE.
      # Reload: immediately.
      exclude: []
      # Name of the mirror on the target.
      # Allowed: letters, digits, dots, underscores, hyphens and exactly one {topic}; not beginning with lockstep. or __.
      # Default: {topic}. Variable: LOCKSTEP_LINKS__<N>__TOPICS__RENAME.
      # Reload: automatic link restart.
      rename: "{topic}"
      # # The first match wins, otherwise rename.
      # renames:
        # # Source topics.
        # # Allowed: an RE2 pattern for whole names.
        # # Required. Variable: LOCKSTEP_LINKS__<N>__TOPICS__RENAMES__<N>__MATCH.
        # # Reload: automatic link restart.
        # - match: "prod\\.(.*)"
          # # Their name on the target.
          # # Allowed: a topic name with $1, ${1} or ${name} for groups of match.
          # # Required. Variable: LOCKSTEP_LINKS__<N>__TOPICS__RENAMES__<N>__TO.
          # # Reload: automatic link restart.
          # to: "staging.$1"
    # Where the first copy of a topic starts.
    # Allowed: earliest, latest, last 1000, or a time such as -24h, 2026-01-31T08:00:00Z or 1769846400s.
    # Default: earliest. Variable: LOCKSTEP_LINKS__<N>__START.
    # Reload: immediately.
    start: earliest
    # Where copying ends.
    # Allowed: now, or a time such as -24h or 2026-01-31T08:00:00Z.
    # Default: empty. Variable: LOCKSTEP_LINKS__<N>__STOP_AT.
    # Reload: immediately.
    stop_at: ""
    # Isolation level for reading the source.
    # Allowed: read_committed, read_uncommitted.
    # Default: read_committed. Variable: LOCKSTEP_LINKS__<N>__ISOLATION.
    # Reload: automatic link restart.
    isolation: read_committed
    # What a lane does if the source deleted unread records.
    # Allowed: continue, pause.
    # Default: continue. Variable: LOCKSTEP_LINKS__<N>__ON_GAP.
    # Reload: immediately.
    on_gap: continue
    # For new mirrors; 0 uses the source's, up to the number of target brokers, and -1 the target's default.
    # Allowed: a whole number, at least -1, at most 32767.
    # Default: 0 replicas. Variable: LOCKSTEP_LINKS__<N>__REPLICATION_FACTOR.
    # Reload: immediately.
    replication_factor: 0
    # Topic configs.
    configs:
      # Sync topic configs to the mirrors.
      # Allowed: true, false.
      # Default: true. Variable: LOCKSTEP_LINKS__<N>__CONFIGS__SYNC.
      # Reload: immediately.
      sync: true
      # Configs to skip, such as retention\..*
      # Allowed: a list of RE2 patterns, each for whole names.
      # Default: empty. Variable: LOCKSTEP_LINKS__<N>__CONFIGS__EXCLUDE.
      # Reload: immediately.
      exclude: []
      # Overwrite configs that another client set on the target.
      # Allowed: true, false.
      # Default: false. Variable: LOCKSTEP_LINKS__<N>__CONFIGS__FORCE.
      # Reload: immediately.
      force: false
      # Do not create a mirror if the target rejects one of its configs.
      # Allowed: true, false.
      # Default: false. Variable: LOCKSTEP_LINKS__<N>__CONFIGS__STRICT.
      # Reload: immediately.
      strict: false
      # Retention of mirrors: open deletes only what the source deleted; source (staging's default) copies its limits.
      # Allowed: open, source.
      # Default: open. Variable: LOCKSTEP_LINKS__<N>__CONFIGS__RETENTION.
      # Reload: immediately.
      retention: open
    # ACLs.
    acls:
      # Sync ACLs on the link's topics, groups and transactional ids.
      # Allowed: true, false.
      # Default: false. Variable: LOCKSTEP_LINKS__<N>__ACLS__SYNC.
      # Reload: immediately.
      sync: false
      # Grant write access at failover (dr) or immediately (migrate).
      # Allowed: dr, migrate.
      # Default: dr. Variable: LOCKSTEP_LINKS__<N>__ACLS__MODE.
      # Reload: immediately.
      mode: dr
      # Include ACLs on consumer groups.
      # Allowed: true, false.
      # Default: true. Variable: LOCKSTEP_LINKS__<N>__ACLS__GROUPS.
      # Reload: immediately.
      groups: true
    # Client quotas.
    quotas:
      # Sync client quotas, except Lockstep's own.
      # Allowed: true, false.
      # Default: false. Variable: LOCKSTEP_LINKS__<N>__QUOTAS__SYNC.
      # Reload: immediately.
      sync: false
    # Key for hash, at least 16 bytes.
    # Allowed: env:NAME, file:PATH (reloaded when it changes), or the key itself.
    # Default: empty. Variable: LOCKSTEP_LINKS__<N>__MASK_KEY.
    # Reload: immediately.
    mask_key: ""
    # Topics copied unchanged if no rule matches.
    # Allowed: a list of RE2 patterns, each for whole names.
    # Default: empty. Variable: LOCKSTEP_LINKS__<N>__UNMASKED.
    # Reload: immediately.
    unmasked: []
    # # The first matching rule applies; other topics need unmasked.
    # rules:
      # # Source topics.
      # # Allowed: a list of RE2 patterns, each for whole names.
      # # Required. Variable: LOCKSTEP_LINKS__<N>__RULES__<N>__TOPICS.
      # # Reload: immediately.
      # - topics: ["users"]
        # # Format of values.
        # # Allowed: json, avro, protobuf, text.
        # # Default: json. Variable: LOCKSTEP_LINKS__<N>__RULES__<N>__FORMAT.
        # # Reload: immediately.
        # format: json
        # # Format of keys; empty detects it.
        # # Allowed: text, json, avro, protobuf, int, long, or empty.
        # # Default: empty. Variable: LOCKSTEP_LINKS__<N>__RULES__<N>__KEY_FORMAT.
        # # Reload: immediately.
        # key_format: ""
        # # Records to copy.
        # # Allowed: CEL over key, value, headers, timestamp.
        # # Default: empty. Variable: LOCKSTEP_LINKS__<N>__RULES__<N>__KEEP.
        # # Reload: immediately.
        # keep: ""
        # # Fraction of keys to copy.
        # # Allowed: a number above 0, at most 1.
        # # Default: 1. Variable: LOCKSTEP_LINKS__<N>__RULES__<N>__SAMPLE.
        # # Reload: immediately.
        # sample: 1
        # # What an unreadable record causes.
        # # Allowed: stop, drop.
        # # Default: stop. Variable: LOCKSTEP_LINKS__<N>__RULES__<N>__ON_ERROR.
        # # Reload: immediately.
        # on_error: stop
        # # Mask every field but these.
        # # Allowed: at most 1000 paths such as value.id.
        # # Default: empty. Variable: LOCKSTEP_LINKS__<N>__RULES__<N>__ALLOW.
        # # Reload: immediately.
        # allow: []
        # # Fields to mask.
        # mask:
          # # The field; required without tag.
          # # Allowed: a path such as key, headers.ip, value.cards[*].no or value.**.email.
          # # Default: empty. Variable: LOCKSTEP_LINKS__<N>__RULES__<N>__MASK__<N>__FIELD.
          # # Reload: immediately.
          # - field: value.email
            # # The mask.
            # # Allowed: remove, constant, last, hash.
            # # Required. Variable: LOCKSTEP_LINKS__<N>__RULES__<N>__MASK__<N>__WITH.
            # # Reload: immediately.
            # with: remove
            # # For constant.
            # # Allowed: text, number or boolean.
            # # Default: empty. Variable: LOCKSTEP_LINKS__<N>__RULES__<N>__MASK__<N>__VALUE.
            # # Reload: immediately.
            # value: ""
            # # Characters that last keeps.
            # # Allowed: 1 to 1000.
            # # Default: 0. Variable: LOCKSTEP_LINKS__<N>__RULES__<N>__MASK__<N>__N.
            # # Reload: immediately.
            # n: 0
            # # Mask the fields with this tag.
            # # Allowed: a schema's tag such as PII.
            # # Default: empty. Variable: LOCKSTEP_LINKS__<N>__RULES__<N>__MASK__<N>__TAG.
            # # Reload: immediately.
            # tag: ""
            # # Copy records whose schema lacks the field.
            # # Allowed: true, false.
            # # Default: false. Variable: LOCKSTEP_LINKS__<N>__RULES__<N>__MASK__<N>__OPTIONAL.
            # # Reload: immediately.
            # optional: false
    # Schemas.
    schemas:
      # Copy schemas to the target's registry.
      # Allowed: true, false.
      # Default: false. Variable: LOCKSTEP_LINKS__<N>__SCHEMAS__SYNC.
      # Reload: automatic link restart.
      sync: false
      # Time between full comparisons.
      # Allowed: a duration with its unit (ms, s, m, h), such as 2s or 1m30s, at least 1s, at most 24h.
      # Default: 1m. Variable: LOCKSTEP_LINKS__<N>__SCHEMAS__INTERVAL.
      # Reload: automatic link restart.
      interval: "1m"
      # Further subjects to copy.
      # Allowed: a list of RE2 patterns, each for whole names.
      # Default: empty. Variable: LOCKSTEP_LINKS__<N>__SCHEMAS__INCLUDE.
      # Reload: automatic link restart.
      include: []
      # Subjects to skip, unless referenced.
      # Allowed: a list of RE2 patterns, each for whole names.
      # Default: empty. Variable: LOCKSTEP_LINKS__<N>__SCHEMAS__EXCLUDE.
      # Reload: automatic link restart.
      exclude: []
      # Topics whose keys get the target's schema ids.
      # Allowed: a list of RE2 patterns, each for whole names.
      # Default: empty. Variable: LOCKSTEP_LINKS__<N>__SCHEMAS__REWRITE_KEYS.
      # Reload: automatic link restart.
      rewrite_keys: []
      # The same for values.
      # Allowed: a list of RE2 patterns, each for whole names.
      # Default: empty. Variable: LOCKSTEP_LINKS__<N>__SCHEMAS__REWRITE_VALUES.
      # Reload: automatic link restart.
      rewrite_values: []
    # Consumer groups.
    groups:
      # Groups to sync; Lockstep's own never are.
      # Allowed: a list of RE2 patterns, each for whole names.
      # Default: .*. Variable: LOCKSTEP_LINKS__<N>__GROUPS__INCLUDE.
      # Reload: immediately.
      include: [".*"]
      # Groups to skip; overrides include, and replaces the default list.
      # Allowed: a list of RE2 patterns, each for whole names.
      # Default: console-consumer-.*,connect-.*,__.*. Variable: LOCKSTEP_LINKS__<N>__GROUPS__EXCLUDE.
      # Reload: immediately.
      exclude: ["console-consumer-.*", "connect-.*", "__.*"]
      # Name of the group on the target.
      # Allowed: text with exactly one {group}; names that start with lockstep. are rejected.
      # Default: {group}. Variable: LOCKSTEP_LINKS__<N>__GROUPS__RENAME.
      # Reload: immediately.
      rename: "{group}"
      # How often committed offsets are synced.
      # Allowed: a duration with its unit (ms, s, m, h), such as 2s or 1m30s, at least 500ms, at most 1h.
      # Default: 2s. Variable: LOCKSTEP_LINKS__<N>__GROUPS__INTERVAL.
      # Reload: immediately.
      interval: "2s"
      # Commit translated offsets on the target; false only shows them.
      # Allowed: true, false.
      # Default: true. Variable: LOCKSTEP_LINKS__<N>__GROUPS__SYNC.
      # Reload: immediately.
      sync: true
      # A source offset that rewinds by more than this is held back.
      # Allowed: a whole number, at least 0.
      # Default: 10000 records. Variable: LOCKSTEP_LINKS__<N>__GROUPS__MAX_REWIND.
      # Reload: immediately.
      max_rewind: 10000
      # How long it is held, unless lockstep groups accept confirms it.
      # Allowed: a duration with its unit (ms, s, m, h), such as 2s or 1m30s, at most 720h.
      # Default: 5m. Variable: LOCKSTEP_LINKS__<N>__GROUPS__REWIND_HOLD.
      # Reload: immediately.
      rewind_hold: "5m"
      # Groups whose offsets are committed only after their output is copied; Kafka Streams applications are detected.
      # Allowed: a list of RE2 patterns, each for whole names.
      # Default: empty. Variable: LOCKSTEP_LINKS__<N>__GROUPS__PIPELINES.
      # Reload: immediately.
      pipelines: []
      # Sync sinks whose Connect config topic is copied, although exclude has connect-.*; the default is false if you set exclude.
      # Allowed: true, false.
      # Default: true. Variable: LOCKSTEP_LINKS__<N>__GROUPS__CONNECT_SINKS.
      # Reload: immediately.
      connect_sinks: true
    # Compatibility with readers of MirrorMaker 2's topics.
    mirrormaker:
      # Write checkpoints, offset syncs and heartbeats.
      # Allowed: true, false.
      # Default: false. Variable: LOCKSTEP_LINKS__<N>__MIRRORMAKER__TOPICS.
      # Reload: automatic link restart.
      topics: false
      # Cluster for the offset syncs; MirrorMaker 2 defaults to source.
      # Allowed: target, source.
      # Default: target. Variable: LOCKSTEP_LINKS__<N>__MIRRORMAKER__OFFSET_SYNCS.
      # Reload: automatic link restart.
      offset_syncs: target
      # Same as MirrorMaker 2's replication.policy.separator.
      # Allowed: letters, digits, dots, underscores and hyphens, at most 20; empty only with mirrormaker.policy.
      # Default: .. Variable: LOCKSTEP_LINKS__<N>__MIRRORMAKER__SEPARATOR.
      # Reload: automatic link restart.
      separator: .
      # Replication policy whose rules for cycles, heartbeats and new mirrors' configs apply; default also needs topics.rename.
      # Allowed: default, identity, or empty.
      # Default: empty. Variable: LOCKSTEP_LINKS__<N>__MIRRORMAKER__POLICY.
      # Reload: automatic link restart.
      policy: ""
      # What not to write.
      # Allowed: a list of checkpoints, offset_syncs, heartbeats, source_heartbeats, heartbeat_copies.
      # Default: empty. Variable: LOCKSTEP_LINKS__<N>__MIRRORMAKER__SKIP.
      # Reload: automatic link restart.
      skip: []
      # Overrides the topic's name.
      # Allowed: a name such as primary.checkpoints.internal, or empty.
      # Default: empty. Variable: LOCKSTEP_LINKS__<N>__MIRRORMAKER__CHECKPOINTS_TOPIC.
      # Reload: automatic link restart.
      checkpoints_topic: ""
      # Overrides the topic's name.
      # Allowed: a name such as mm2-offset-syncs.backup.internal, or empty.
      # Default: empty. Variable: LOCKSTEP_LINKS__<N>__MIRRORMAKER__OFFSET_SYNCS_TOPIC.
      # Reload: automatic link restart.
      offset_syncs_topic: ""
      # For a takeover: MirrorMaker 2's group.id on the target, unless it is the default.
      # Allowed: a group id such as primary-mm2, or empty.
      # Default: empty. Variable: LOCKSTEP_LINKS__<N>__MIRRORMAKER__CONNECT_GROUP.
      # Reload: automatic link restart.
      connect_group: ""
      # Likewise its config.storage.topic.
      # Allowed: a name such as mm2-configs.primary.internal, or empty.
      # Default: empty. Variable: LOCKSTEP_LINKS__<N>__MIRRORMAKER__CONNECT_CONFIG_TOPIC.
      # Reload: automatic link restart.
      connect_config_topic: ""
      # Likewise its offset.storage.topic.
      # Allowed: a name such as mm2-offsets.primary.internal, or empty.
      # Default: empty. Variable: LOCKSTEP_LINKS__<N>__MIRRORMAKER__CONNECT_OFFSETS_TOPIC.
      # Reload: automatic link restart.
      connect_offsets_topic: ""
    # Limits for this link.
    limits:
      # Fetch limit per node, or per staging link; 0 is unlimited.
      # Allowed: a number of bytes per second or a size such as 64MiB.
      # Default: 0. Variable: LOCKSTEP_LINKS__<N>__LIMITS__BYTES_PER_SECOND.
      # Reload: immediately.
      bytes_per_second: 0
    # Largest batch that merging small ones may make; auto is 1MiB.
    # Allowed: auto, off, or a size from 1KiB to 4MiB.
    # Default: auto. Variable: LOCKSTEP_LINKS__<N>__MERGE.
    # Reload: immediately.
    merge: auto
    # # The first match wins, otherwise merge.
    # merge_topics:
      # # Source topics.
      # # Allowed: a list of RE2 patterns, each for whole names.
      # # Required. Variable: LOCKSTEP_LINKS__<N>__MERGE_TOPICS__<N>__TOPICS.
      # # Reload: immediately.
      # - topics: ["jobs"]
        # # As merge, for these topics.
        # # Allowed: auto, off, or a size from 1KiB to 4MiB.
        # # Required. Variable: LOCKSTEP_LINKS__<N>__MERGE_TOPICS__<N>__MERGE.
        # # Reload: immediately.
        # merge: "64KiB"
    # Users, client ids and share groups that do not limit merging.
    # Allowed: a list of RE2 patterns, each for whole names.
    # Default: empty. Variable: LOCKSTEP_LINKS__<N>__MERGE_IGNORES.
    # Reload: immediately.
    merge_ignores: []
    # Failover options.
    failover:
      # The source with other credentials, used by --fence.
      # Allowed: a name of clusters, or empty for the source itself.
      # Default: empty. Variable: LOCKSTEP_LINKS__<N>__FAILOVER__FENCE_AS.
      # Reload: immediately.
      fence_as: ""
    # Failover rehearsals.
    drill:
      # Interval between automatic drills.
      # Allowed: a duration with its unit, such as 168h for a week, at least 10m; 0 for never.
      # Default: 0s. Variable: LOCKSTEP_LINKS__<N>__DRILL__EVERY.
      # Reload: immediately.
      every: "0s"
    # Scheduled comparison of both clusters.
    verify:
      # Interval between runs; each resumes where the last stopped.
      # Allowed: a duration with its unit, such as 1h, at least 1s; 0 for never.
      # Default: 0s. Variable: LOCKSTEP_LINKS__<N>__VERIFY__EVERY.
      # Reload: immediately.
      every: "0s"
      # Read limit for both clusters together; 0 is unlimited.
      # Allowed: a number of bytes per second or a size such as 64MiB.
      # Default: 20MB/s. Variable: LOCKSTEP_LINKS__<N>__VERIFY__BYTES_PER_SECOND.
      # Reload: immediately.
      bytes_per_second: 20MB/s

# Programs that a failover runs, with the run as JSON on standard input.
hooks:
  # Runs first; if it fails, nothing is changed.
  # Allowed: a program and its arguments, such as [/etc/lockstep/move-dns, backup], or empty for none.
  # Default: empty. Variable: LOCKSTEP_HOOKS__BEFORE_FAILOVER. Flag: --hooks.before_failover.
  # Reload: immediately.
  before_failover: []
  # Runs when the target is ready for clients.
  # Allowed: a program and its arguments, such as [/etc/lockstep/move-dns, backup], or empty for none.
  # Default: empty. Variable: LOCKSTEP_HOOKS__AFTER_FAILOVER. Flag: --hooks.after_failover.
  # Reload: immediately.
  after_failover: []
  # Time limit for each program.
  # Allowed: a duration with its unit (ms, s, m, h), such as 2s or 1m30s, at least 1s, at most 1h.
  # Default: 1m. Variable: LOCKSTEP_HOOKS__TIMEOUT. Flag: --hooks.timeout.
  # Reload: immediately.
  timeout: "1m"

# # Continuous backups, each of one cluster.
# archives:
  # # Name of the archive in status and metrics.
  # # Allowed: letters, digits, dots, underscores and hyphens, at most 100 characters.
  # # Required. Variable: LOCKSTEP_ARCHIVES__<N>__NAME.
  # # Reload: immediately.
  # - name: vault
    # # Cluster to archive.
    # # Allowed: a name of clusters.
    # # Required. Variable: LOCKSTEP_ARCHIVES__<N>__SOURCE.
    # # Reload: immediately.
    # source: primary
    # # Bucket or directory of the archive; all nodes must reach it.
    # # Allowed: a directory, or s3://bucket/prefix?region=eu-central-1 (&endpoint=https://host:port for providers other than Amazon).
    # # Required. Variable: LOCKSTEP_ARCHIVES__<N>__URL.
    # # Reload: immediately.
    # url: "s3://bucket/kafka"
    # # Key from lockstep archive keygen; required unless encryption is none.
    # # Allowed: file:PATH or env:NAME, with a key from lockstep archive keygen.
    # # Default: empty. Variable: LOCKSTEP_ARCHIVES__<N>__KEY.
    # # Reload: immediately.
    # key: "file:vault.key"
    # # Public keys of further keys that can read what is written.
    # # Allowed: a list of age public keys, which start with age1pq1.
    # # Default: empty. Variable: LOCKSTEP_ARCHIVES__<N>__RECIPIENTS.
    # # Reload: immediately.
    # recipients: []
    # # How objects are encrypted.
    # # Allowed: age, none.
    # # Default: age. Variable: LOCKSTEP_ARCHIVES__<N>__ENCRYPTION.
    # # Reload: immediately.
    # encryption: age
    # # Which topics are archived.
    # topics:
      # # Topics to archive; internal ones must be named literally.
      # # Allowed: a list of RE2 patterns, each for whole names.
      # # Required. Variable: LOCKSTEP_ARCHIVES__<N>__TOPICS__INCLUDE.
      # # Reload: immediately.
      # include: [".*"]
      # # Topics to skip; overrides include.
      # # Allowed: a list of RE2 patterns, each for whole names.
      # # Default: empty. Variable: LOCKSTEP_ARCHIVES__<N>__TOPICS__EXCLUDE.
      # # Reload: immediately.
      # exclude: []
    # # Which consumer groups are archived.
    # groups:
      # # Groups whose committed offsets are archived.
      # # Allowed: a list of RE2 patterns, each for whole names.
      # # Default: .*. Variable: LOCKSTEP_ARCHIVES__<N>__GROUPS__INCLUDE.
      # # Reload: immediately.
      # include: [".*"]
      # # Groups to skip; overrides include.
      # # Allowed: a list of RE2 patterns, each for whole names.
      # # Default: console-consumer-.*. Variable: LOCKSTEP_ARCHIVES__<N>__GROUPS__EXCLUDE.
      # # Reload: immediately.
      # exclude: ["console-consumer-.*"]
      # # Groups whose offsets are archived only after their output.
      # # Allowed: a list of RE2 patterns, each for whole names.
      # # Default: empty. Variable: LOCKSTEP_ARCHIVES__<N>__GROUPS__PIPELINES.
      # # Reload: immediately.
      # pipelines: []
    # # Interval between commits, which are the times that can be restored.
    # # Allowed: a duration with its unit (ms, s, m, h), such as 2s or 1m30s, at least 100ms, at most 1h.
    # # Default: 10s. Variable: LOCKSTEP_ARCHIVES__<N>__EVERY.
    # # Reload: immediately.
    # every: "10s"

# Dated copies of committed offsets, topic configs, ACLs and quotas.
snapshots:
  # Where snapshots are stored; all nodes must reach it.
  # Allowed: a directory, or s3://bucket/prefix?region=eu-central-1 (&endpoint=https://host:port for providers other than Amazon); empty is the directory snapshots in node.data_dir.
  # Default: empty. Variable: LOCKSTEP_SNAPSHOTS__STORE. Flag: --snapshots.store.
  # Reload: immediately.
  store: ""
  # Interval between automatic snapshots; 0 disables them.
  # Allowed: a duration with its unit (ms, s, m, h), such as 2s or 1m30s, at most 744h.
  # Default: 0. Variable: LOCKSTEP_SNAPSHOTS__EVERY. Flag: --snapshots.every.
  # Reload: immediately.
  every: "0"
  # Clusters to snapshot.
  # Allowed: a list of names of clusters; empty is all.
  # Default: empty. Variable: LOCKSTEP_SNAPSHOTS__CLUSTERS. Flag: --snapshots.clusters.
  # Reload: immediately.
  clusters: []
  # Snapshots retained per cluster, regardless of age.
  # Allowed: a whole number, at least 1, at most 2147483647.
  # Default: 10 snapshots. Variable: LOCKSTEP_SNAPSHOTS__KEEP_LAST. Flag: --snapshots.keep_last.
  # Reload: immediately.
  keep_last: 10
  # Snapshots younger than this are also retained.
  # Allowed: a duration with its unit (ms, s, m, h), such as 2s or 1m30s.
  # Default: 720h. Variable: LOCKSTEP_SNAPSHOTS__KEEP_FOR. Flag: --snapshots.keep_for.
  # Reload: immediately.
  keep_for: "720h"
