# Every key of lockstep's configuration, with its default. The values of required keys are examples.
#
# Each key is taken from the defaults, this file, the environment and the flags; the later one wins. Variables are
# called LOCKSTEP_ and the key, with two underscores between levels. <NAME> is a cluster's name in any case, with _ for
# a dot or hyphen; <N> is a link's or archive's number from 0, or its name in the file written likewise. A list in a variable is
# "a,b" or, when an entry has a comma, ["a","b"].
#
# Sizes are numbers of bytes, or numbers with KiB, MiB, GiB, TiB (powers of 1024) or kB, MB, GB, TB (powers of 1000).
# Durations have units: 500ms, 2s, 5m, 1h30m, 30d.
# Patterns are RE2 and match whole names. A relative path counts from the current directory, or else from this file.
#
# A running service reloads a changed file within seconds, and on SIGHUP at once. A file with errors changes nothing.
# "Reload" says what a changed key means for what runs; lanes that it does not concern are not disturbed.
#
# Never copied unless named literally in topics.include: __.*, lockstep\..*, and what MirrorMaker 2 keeps for itself:
# mm2-offset-syncs.*internal, mm2-(configs|offsets|status)\..*\.internal, .*\.checkpoints\.internal, heartbeats.
# The brokers' own topics, such as __consumer_offsets, are never copied.

# The name and the files of this process.
node:
  # Name of this node in status, logs and cluster.peers.
  # Give each node its own if you run several.
  # Allowed: letters, digits, dots, underscores and hyphens, at most 100 characters.
  # Default: n1. Variable: LOCKSTEP_NODE__ID. Flag: --node.id.
  # Reload: needs a restart.
  id: n1
  # Directory for this node's files, created if missing.
  # It identifies the instance that owns the links: in production, give it an absolute path on a disk that survives restarts, and never copy it.
  # Allowed: a directory.
  # Default: ./data. Variable: LOCKSTEP_NODE__DATA_DIR. Flag: --node.data_dir.
  # Reload: needs a restart.
  data_dir: ./data

# The HTTP API and the console; commands such as lockstep status use the API too.
api:
  # Address on which the API and the console listen.
  # Change it to reach them from other machines; any address but loopback needs api.tls and api.tokens.
  # Allowed: host:port; port 0 takes a free one.
  # Default: 127.0.0.1:7480. Variable: LOCKSTEP_API__LISTEN. Flag: --api.listen.
  # Reload: needs a restart.
  listen: "127.0.0.1:7480"
  # # Serves the API and the console over HTTPS.
  # # Add it if api.listen is not a loopback address; lockstep keygen creates a certificate.
  # tls:
    # # Certificate that the API presents, reloaded when the file changes.
    # # It must name the host that browsers and commands connect to.
    # # Allowed: a PEM file.
    # # Required. Variable: LOCKSTEP_API__TLS__CERT_FILE. Flag: --api.tls.cert_file.
    # # Reload: needs a restart.
    # cert_file: /etc/lockstep/api.pem
    # # Private key of the API's certificate.
    # # To renew the certificate, replace both files.
    # # Allowed: a PEM file.
    # # Required. Variable: LOCKSTEP_API__TLS__KEY_FILE. Flag: --api.tls.key_file.
    # # Reload: needs a restart.
    # key_file: /etc/lockstep/api.key
  # # Bearer tokens that the API accepts; without any, loopback may read, and a change needs the token that the service creates in node.data_dir.
  # # Add one for each person or program, so that the audit log names them.
  # tokens:
    # # Name under which the audit log records what this token does.
    # # Use the name of the person or program that holds it.
    # # Allowed: letters, digits, dots, underscores and hyphens, at most 100 characters.
    # # Required. Variable: LOCKSTEP_API__TOKENS__<N>__NAME.
    # # Reload: immediately.
    # - name: oncall
      # # What the token allows: viewer reads, operator also pauses, retries and syncs, and admin also fails over and rebuilds.
      # # Choose the lowest role that is enough.
      # # Allowed: viewer, operator, admin.
      # # Required. Variable: LOCKSTEP_API__TOKENS__<N>__ROLE.
      # # Reload: immediately.
      # role: operator
      # # Value that requests send as a bearer token, of at least 16 characters.
      # # With file:PATH, you can replace it or revoke it (empty the file) without a restart.
      # # Allowed: env:NAME, file:PATH (reloaded when it changes), or the token itself.
      # # Required. Variable: LOCKSTEP_API__TOKENS__<N>__TOKEN.
      # # Reload: immediately.
      # token: "env:ONCALL_TOKEN"

# A second listener for monitoring, which needs no token.
metrics:
  # Address that serves only /metrics, /healthz and /readyz.
  # Set it so that Prometheus and health checks reach the node without TLS or a token.
  # Allowed: host:port, or empty for off; port 0 takes a free one.
  # Default: empty. Variable: LOCKSTEP_METRICS__LISTEN. Flag: --metrics.listen.
  # Reload: needs a restart.
  listen: ""
  # Export series per partition; false sums them per link.
  # Turn it off if the links have more partitions than you want series in Prometheus.
  # Allowed: true, false.
  # Default: true. Variable: LOCKSTEP_METRICS__PER_LANE. Flag: --metrics.per_lane.
  # Reload: needs a restart.
  per_lane: true

# The log, which goes to standard error.
log:
  # Lowest level of the messages that are logged.
  # Use debug while you look into a problem; audit lines are logged at every level.
  # Allowed: debug, info, warn, error.
  # Default: info. Variable: LOCKSTEP_LOG__LEVEL. Flag: --log.level.
  # Reload: immediately.
  level: info
  # Format of log lines: key=value pairs, or one JSON object each.
  # Use json if a collector parses the log.
  # Allowed: text, json.
  # Default: text. Variable: LOCKSTEP_LOG__FORMAT. Flag: --log.format.
  # Reload: needs a restart.
  format: text

# Limits that all links of this process share.
limits:
  # Memory for records in transit; half is reserved for garbage collection.
  # Raise it, with the process's memory limit, if lockstep status names buffer as the bottleneck.
  # Allowed: a number of bytes or a size such as 64MiB, at least 16MiB.
  # Default: 256MiB. Variable: LOCKSTEP_LIMITS__BUFFER_BYTES. Flag: --limits.buffer_bytes.
  # Reload: immediately.
  buffer_bytes: 256MiB

# The Lockstep nodes that share the links; omit it for a single node.
cluster:
  # Address on which this node listens for the other nodes.
  # Set it on each node, together with cluster.peers; any address but loopback needs cluster.secret or cluster.tls.
  # Allowed: host:port such as 10.0.0.11:7481, or empty without peers.
  # Default: empty. Variable: LOCKSTEP_CLUSTER__LISTEN. Flag: --cluster.listen.
  # Reload: needs a restart.
  listen: ""
  # All nodes, including this one, with the addresses at which they reach each other.
  # List three to survive the loss of one, and give every node the same list.
  # Allowed: a list of id=host:port such as n1=10.0.0.11:7481.
  # Default: empty. Variable: LOCKSTEP_CLUSTER__PEERS. Flag: --cluster.peers.
  # Reload: needs a restart.
  peers: []
  # Shared secret that authenticates and encrypts connections between nodes.
  # Set it or cluster.tls whenever there are peers; lockstep keygen creates one.
  # Allowed: env:NAME, file:PATH or the value: at least 32 random characters, such as the output of: openssl rand -hex 32.
  # Default: empty. Variable: LOCKSTEP_CLUSTER__SECRET.
  # Reload: needs a restart.
  secret: ""
  # # Secures connections between nodes with certificates.
  # # Use it in place of cluster.secret if you have a CA for them.
  # tls:
    # # CA that signs the nodes' certificates.
    # # Use one that signs nothing else.
    # # Allowed: a PEM file.
    # # Required. Variable: LOCKSTEP_CLUSTER__TLS__CA_FILE. Flag: --cluster.tls.ca_file.
    # # Reload: needs a restart.
    # ca_file: /etc/lockstep/ca.pem
    # # Certificate that this node presents to the others.
    # # It must have this node's node.id as a DNS name.
    # # Allowed: a PEM file.
    # # Required. Variable: LOCKSTEP_CLUSTER__TLS__CERT_FILE. Flag: --cluster.tls.cert_file.
    # # Reload: needs a restart.
    # cert_file: /etc/lockstep/n1.pem
    # # Private key of this node's certificate.
    # # To renew the certificate, replace both files.
    # # Allowed: a PEM file.
    # # Required. Variable: LOCKSTEP_CLUSTER__TLS__KEY_FILE. Flag: --cluster.tls.key_file.
    # # Reload: needs a restart.
    # key_file: /etc/lockstep/n1.key

# The Kafka clusters, under names that links, archives and commands use.
clusters:
  # One Kafka cluster, and how to log in to it.
  primary:
    # Bootstrap servers of the cluster, unless properties has them.
    # List several, so that Lockstep can connect while one is down.
    # Allowed: a list of host:port.
    # Required. Variable: LOCKSTEP_CLUSTERS__<NAME>__BROKERS.
    # Reload: automatic link restart.
    brokers: ["10.0.0.1:9092"]
    # A Kafka client's properties file that supplies brokers, tls and sasl, reloaded when it changes.
    # Use it if you have a working file; keys given here override it.
    # Allowed: a Java client.properties file, or empty.
    # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__PROPERTIES.
    # Reload: automatic link restart.
    properties: ""
    # Prefix of the client ids that Lockstep sends to the brokers.
    # Change it to tell instances apart in the brokers' logs and quotas.
    # Allowed: text without spaces and control characters.
    # Default: lockstep. Variable: LOCKSTEP_CLUSTERS__<NAME>__CLIENT_ID.
    # Reload: automatic link restart.
    client_id: lockstep
    # Rack of this node, sent with fetches so that the source can name a nearby replica.
    # Set it to avoid traffic between zones; the brokers need a replica.selector.class.
    # Allowed: a broker.rack of the cluster, or empty.
    # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__RACK.
    # Reload: automatic link restart.
    rack: ""
    # Seal by transaction although this target does not offer WriteTxnMarkers.
    # Turn it on only if you know that the target's transactions fence producers; it may crash a Redpanda broker.
    # Allowed: true, false.
    # Default: false. Variable: LOCKSTEP_CLUSTERS__<NAME>__SEAL_BY_TRANSACTION.
    # Reload: automatic link restart.
    seal_by_transaction: false
    # # Encrypts the connections to the brokers; "tls: {}" enables it with the system's CAs.
    # # Add it if the brokers' listener is SSL or SASL_SSL.
    # tls:
      # # CAs that sign the brokers' certificates.
      # # Set it if they are signed by a private CA.
      # # Allowed: a PEM file, or empty for the system's authorities.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__TLS__CA_FILE.
      # # Reload: automatic link restart.
      # ca_file: ""
      # # Client certificate that Lockstep presents; needs key_file.
      # # Set it for a login by mutual TLS.
      # # Allowed: a PEM file, or empty.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__TLS__CERT_FILE.
      # # Reload: automatic link restart.
      # cert_file: ""
      # # Private key of the client certificate.
      # # Set it together with cert_file or cert_pem.
      # # Allowed: a PEM file, or empty.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__TLS__KEY_FILE.
      # # Reload: automatic link restart.
      # key_file: ""
      # # CAs that sign the brokers' certificates, as PEM text.
      # # Use it in place of ca_file if they come from a variable.
      # # Allowed: env:NAME, file:PATH, or the PEM text itself.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__TLS__CA_PEM.
      # # Reload: automatic link restart.
      # ca_pem: ""
      # # Client certificate that Lockstep presents, as PEM text.
      # # Use it in place of cert_file if it comes from a variable.
      # # Allowed: env:NAME, file:PATH, or the PEM text itself.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__TLS__CERT_PEM.
      # # Reload: automatic link restart.
      # cert_pem: ""
      # # Private key of the client certificate, as PEM text.
      # # Use it in place of key_file if it comes from a variable.
      # # Allowed: env:NAME, file:PATH, or the PEM text itself.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__TLS__KEY_PEM.
      # # Reload: automatic link restart.
      # key_pem: ""
      # # Trust store with the CAs of the brokers' certificates; its content decides its type.
      # # Use it in place of ca_file if you have a Java client's store.
      # # Allowed: a JKS, PKCS12 or PEM file, or empty.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__TLS__TRUSTSTORE_FILE.
      # # Reload: automatic link restart.
      # truststore_file: ""
      # # Password that opens truststore_file.
      # # Set it if the store has one; a JKS store can be read without it.
      # # Allowed: env:NAME, file:PATH (read again for new connections), or the password itself.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__TLS__TRUSTSTORE_PASSWORD.
      # # Reload: automatic link restart.
      # truststore_password: ""
      # # Key store with the client certificate and its key; its content decides its type.
      # # Use it in place of cert_file and key_file if you have a Java client's store.
      # # Allowed: a JKS, PKCS12 or PEM file, or empty.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__TLS__KEYSTORE_FILE.
      # # Reload: automatic link restart.
      # keystore_file: ""
      # # Password that opens keystore_file.
      # # Set it if the store has one.
      # # Allowed: env:NAME, file:PATH (read again for new connections), or the password itself.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__TLS__KEYSTORE_PASSWORD.
      # # Reload: automatic link restart.
      # keystore_password: ""
      # # Password that decrypts the client certificate's private key.
      # # Set it for an encrypted PEM key, or if a store's key has another password than keystore_password.
      # # Allowed: env:NAME, file:PATH (read again for new connections), or the password itself.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__TLS__KEY_PASSWORD.
      # # Reload: automatic link restart.
      # key_password: ""
      # # Host name expected in the brokers' certificates.
      # # Set it if you connect through an address that they do not name.
      # # Allowed: a host name, or empty for each broker's own.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__TLS__SERVER_NAME.
      # # Reload: automatic link restart.
      # server_name: ""
      # # Accept any certificate of the trusted CAs, whatever host it names.
      # # Turn it on only if server_name cannot match; it equals Java's empty ssl.endpoint.identification.algorithm.
      # # Allowed: true, false.
      # # Default: false. Variable: LOCKSTEP_CLUSTERS__<NAME>__TLS__SKIP_HOSTNAME_VERIFICATION.
      # # Reload: automatic link restart.
      # skip_hostname_verification: false
      # # Accept any certificate, which allows interception.
      # # Turn it on only for a test.
      # # Allowed: true, false.
      # # Default: false. Variable: LOCKSTEP_CLUSTERS__<NAME>__TLS__INSECURE_SKIP_VERIFY.
      # # Reload: automatic link restart.
      # insecure_skip_verify: false
      # # Lowest TLS version that Lockstep accepts.
      # # Set 1.3 if your policy forbids 1.2.
      # # Allowed: 1.2, 1.3, or empty for 1.2.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__TLS__MIN_VERSION.
      # # Reload: automatic link restart.
      # min_version: ""
    # # Logs in to the brokers with SASL; each mechanism takes only its own keys.
    # # Add it if the brokers' listener is SASL_SSL or SASL_PLAINTEXT.
    # sasl:
      # # SASL mechanism with which Lockstep logs in.
      # # Use one that the brokers' listener enables; plain and oauthbearer are unsafe without TLS.
      # # Allowed: plain, scram-sha-256, scram-sha-512, oauthbearer, aws-msk-iam, gssapi.
      # # Required. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__MECHANISM.
      # # Reload: automatic link restart.
      # mechanism: scram-sha-512
      # # Kafka user that Lockstep logs in as.
      # # Required for plain and scram; lockstep validate prints the ACLs that it needs.
      # # Allowed: a user name.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__USERNAME.
      # # Reload: automatic link restart.
      # username: lockstep
      # # Password of that Kafka user, which is never printed.
      # # Required for plain and scram; with file:PATH you can rotate it without a restart.
      # # Allowed: env:NAME, file:PATH (read again for new connections), or the password itself.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__PASSWORD.
      # # Reload: automatic link restart.
      # password: "env:KAFKA_PASSWORD"
      # # For oauthbearer: an access token that another program renews.
      # # Use it in place of token_url if Lockstep should not request tokens itself.
      # # Allowed: file:PATH (read again for each login), env:NAME, or the token itself.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__TOKEN.
      # # Reload: automatic link restart.
      # token: ""
      # # For oauthbearer: the endpoint from which Lockstep requests and renews tokens.
      # # Set it with client_id and a client secret, an assertion or a client certificate.
      # # Allowed: an https or http URL.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__TOKEN_URL.
      # # Reload: automatic link restart.
      # token_url: ""
      # # For token_url: the OAuth client that requests tokens.
      # # Required unless an assertion names the client.
      # # Allowed: an OAuth client id.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__CLIENT_ID.
      # # Reload: automatic link restart.
      # client_id: ""
      # # For token_url: the secret of that OAuth client.
      # # Required unless there is an assertion or a client certificate.
      # # Allowed: env:NAME, file:PATH (read again for each token), or the secret itself.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__CLIENT_SECRET.
      # # Reload: automatic link restart.
      # client_secret: ""
      # # For token_url: the scopes to request with each token.
      # # Set them if the token server or the brokers require any.
      # # Allowed: a list of scopes.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__SCOPES.
      # # Reload: automatic link restart.
      # scopes: []
      # # For token_url: the audience to request with each token.
      # # Set it if the token server requires that parameter.
      # # Allowed: an audience, or empty.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__AUDIENCE.
      # # Reload: automatic link restart.
      # audience: ""
      # # CAs that sign the certificate of token_url.
      # # Set it if the token server has a private CA.
      # # Allowed: a JKS, PKCS12 or PEM file, or empty for the system's authorities.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__TOKEN_CA_FILE.
      # # Reload: automatic link restart.
      # token_ca_file: ""
      # # Password that opens token_ca_file.
      # # Set it if that file is a store with a password.
      # # Allowed: env:NAME, file:PATH (read again for new connections), or the password itself.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__TOKEN_CA_PASSWORD.
      # # Reload: automatic link restart.
      # token_ca_password: ""
      # # CAs that sign the certificate of token_url, as PEM text.
      # # Use it in place of token_ca_file if they come from a variable.
      # # Allowed: env:NAME, file:PATH, or the PEM text itself.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__TOKEN_CA_PEM.
      # # Reload: automatic link restart.
      # token_ca_pem: ""
      # # For oauthbearer: SASL extensions sent to the brokers with the token.
      # # Set those that the platform requires, such as Confluent Cloud's logicalCluster and identityPoolId.
      # # Allowed: a section such as {logicalCluster: lkc-1}, or a list of name=value.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__EXTENSIONS.
      # # Reload: automatic link restart.
      # extensions: []
      # # For aws-msk-iam: the AWS region of the cluster.
      # # Set it if neither the brokers' names nor the AWS SDK's configuration give it.
      # # Allowed: a region such as eu-west-1, or empty.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__REGION.
      # # Reload: automatic link restart.
      # region: ""
      # # For aws-msk-iam: the profile that supplies credentials, in place of the AWS SDK's credential chain.
      # # Set it if the two clusters need different credentials.
      # # Allowed: a profile of the AWS configuration files, or empty.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__PROFILE.
      # # Reload: automatic link restart.
      # profile: ""
      # # For aws-msk-iam: a role that Lockstep assumes with its AWS credentials.
      # # Set it if access is granted to a role, as for a cluster in another account.
      # # Allowed: arn:aws:iam::ACCOUNT:role/NAME, or empty.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__ROLE_ARN.
      # # Reload: automatic link restart.
      # role_arn: ""
      # # Session name for role_arn, or else for the role of the profile or web identity.
      # # Change it if the role's trust policy requires a name, or to tell instances apart.
      # # Allowed: 2 to 64 letters, digits and _+=,.@-, or empty for lockstep.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__ROLE_SESSION_NAME.
      # # Reload: automatic link restart.
      # role_session_name: ""
      # # External id that Lockstep sends when it assumes role_arn.
      # # Set it if the role's trust policy requires one.
      # # Allowed: text without spaces, or empty.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__EXTERNAL_ID.
      # # Reload: automatic link restart.
      # external_id: ""
      # # Region of the STS endpoint at which role_arn is assumed.
      # # Set it if the endpoint in the cluster's region cannot be used.
      # # Allowed: a region, or empty for the cluster's.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__STS_REGION.
      # # Reload: automatic link restart.
      # sts_region: ""
      # # For token_url: the OAuth grant with which tokens are requested.
      # # Set jwt-bearer if the token server expects the assertion as the grant, not as the client's credential.
      # # Allowed: client_credentials, jwt-bearer, or empty for client_credentials.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__GRANT_TYPE.
      # # Reload: automatic link restart.
      # grant_type: ""
      # # For token_url: a JWT that another program signs and renews.
      # # Use it in place of client_secret, for example with a Kubernetes service account token.
      # # Allowed: file:PATH (read again for each token), env:NAME, or the JWT itself.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__ASSERTION.
      # # Reload: automatic link restart.
      # assertion: ""
      # # For token_url: an RSA or P-256 private key with which Lockstep signs assertions.
      # # Use it in place of client_secret if the token server has the public key.
      # # Allowed: a PEM file, or empty.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__ASSERTION_KEY_FILE.
      # # Reload: automatic link restart.
      # assertion_key_file: ""
      # # The private key that signs assertions, as PEM text.
      # # Use it in place of assertion_key_file if it comes from a variable.
      # # Allowed: env:NAME, file:PATH, or the PEM text itself.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__ASSERTION_KEY_PEM.
      # # Reload: automatic link restart.
      # assertion_key_pem: ""
      # # Password that decrypts the key that signs assertions.
      # # Set it if that key is encrypted.
      # # Allowed: env:NAME, file:PATH (read again for new connections), or the password itself.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__ASSERTION_KEY_PASSWORD.
      # # Reload: automatic link restart.
      # assertion_key_password: ""
      # # The kid header of the assertions that Lockstep signs.
      # # Set it if the token server finds the public key by its id.
      # # Allowed: a key id, or empty.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__ASSERTION_KEY_ID.
      # # Reload: automatic link restart.
      # assertion_key_id: ""
      # # The iss claim of the assertions that Lockstep signs.
      # # Set it if the token server expects another value than client_id.
      # # Allowed: an issuer, or empty.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__ASSERTION_ISSUER.
      # # Reload: automatic link restart.
      # assertion_issuer: ""
      # # The sub claim of the assertions that Lockstep signs.
      # # Set it if the token server expects another value than client_id.
      # # Allowed: a subject, or empty.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__ASSERTION_SUBJECT.
      # # Reload: automatic link restart.
      # assertion_subject: ""
      # # The aud claim of the assertions that Lockstep signs.
      # # Set it if the token server expects another value than token_url.
      # # Allowed: an audience, or empty.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__ASSERTION_AUDIENCE.
      # # Reload: automatic link restart.
      # assertion_audience: ""
      # # Time until an assertion that Lockstep signs expires; 0 is 5m.
      # # Lower it if the token server accepts only shorter ones.
      # # Allowed: a duration with its unit, at most 24h.
      # # Default: 0s. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__ASSERTION_LIFETIME.
      # # Reload: automatic link restart.
      # assertion_lifetime: "0s"
      # # Further headers and claims for assertions, which override the other assertion keys.
      # # Use it for what has no key here, such as an x5t header.
      # # Allowed: a JSON file with the objects header and payload, or empty.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__ASSERTION_TEMPLATE_FILE.
      # # Reload: automatic link restart.
      # assertion_template_file: ""
      # # Client certificate that Lockstep presents to token_url.
      # # Set it, with token_key_pem, if the token server authenticates clients by mutual TLS.
      # # Allowed: env:NAME, file:PATH, or the PEM text itself.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__TOKEN_CERT_PEM.
      # # Reload: automatic link restart.
      # token_cert_pem: ""
      # # Private key of the client certificate for token_url.
      # # Set it together with token_cert_pem.
      # # Allowed: env:NAME, file:PATH, or the PEM text itself.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__TOKEN_KEY_PEM.
      # # Reload: automatic link restart.
      # token_key_pem: ""
      # # Key store with the client certificate for token_url and its key.
      # # Use it in place of token_cert_pem and token_key_pem if you have a Java client's store.
      # # Allowed: a JKS, PKCS12 or PEM file, or empty.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__TOKEN_KEYSTORE_FILE.
      # # Reload: automatic link restart.
      # token_keystore_file: ""
      # # Password that opens token_keystore_file.
      # # Set it if the store has one.
      # # Allowed: env:NAME, file:PATH (read again for new connections), or the password itself.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__TOKEN_KEYSTORE_PASSWORD.
      # # Reload: automatic link restart.
      # token_keystore_password: ""
      # # Password that decrypts the private key of the client certificate for token_url.
      # # Set it for an encrypted PEM key, or if the key has another password than its store.
      # # Allowed: env:NAME, file:PATH (read again for new connections), or the password itself.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__TOKEN_KEY_PASSWORD.
      # # Reload: automatic link restart.
      # token_key_password: ""
      # # For gssapi: the Kerberos principal that Lockstep logs in as.
      # # Required, with a key for it in keytab_file.
      # # Allowed: NAME@REALM, NAME/HOST@REALM, or a name in the default realm.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__PRINCIPAL.
      # # Reload: automatic link restart.
      # principal: ""
      # # For gssapi: the keytab that holds the principal's keys.
      # # Required; to rotate the key, replace the file.
      # # Allowed: a keytab, which ktutil or kadmin creates; not a ticket cache.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__KEYTAB_FILE.
      # # Reload: automatic link restart.
      # keytab_file: ""
      # # For gssapi: the service name in the brokers' principals.
      # # Set it to the brokers' sasl.kerberos.service.name if that is not kafka.
      # # Allowed: the part before the slash in the brokers' principals, or empty for kafka.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__SERVICE_NAME.
      # # Reload: automatic link restart.
      # service_name: ""
      # # For gssapi: the Kerberos configuration, with realms and KDCs.
      # # Set it to use another file than KRB5_CONFIG names, or than /etc/krb5.conf.
      # # Allowed: a krb5.conf, or empty.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SASL__KRB5_CONF_FILE.
      # # Reload: automatic link restart.
      # krb5_conf_file: ""
    # # The cluster's schema registry, which must have Confluent's REST API.
    # # Add it for schemas.sync, or for rules that read records with a schema.
    # schema_registry:
      # # Base URL of the registry's REST API.
      # # For Apicurio, use the URL of its Confluent-compatible API.
      # # Allowed: an https or http URL.
      # # Required. Variable: LOCKSTEP_CLUSTERS__<NAME>__SCHEMA_REGISTRY__URL.
      # # Reload: automatic link restart.
      # url: "https://registry.example:8081"
      # # User for HTTP basic authentication at the registry.
      # # Set it, with password, if the registry requires that login.
      # # Allowed: a user name.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SCHEMA_REGISTRY__USERNAME.
      # # Reload: automatic link restart.
      # username: ""
      # # Password for HTTP basic authentication at the registry.
      # # Set it together with username.
      # # Allowed: env:NAME, file:PATH (read again for new connections), or the password itself.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SCHEMA_REGISTRY__PASSWORD.
      # # Reload: automatic link restart.
      # password: ""
      # # Bearer token that is sent to the registry.
      # # Use it in place of username and password.
      # # Allowed: env:NAME, file:PATH (read again for new connections), or the password itself.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SCHEMA_REGISTRY__TOKEN.
      # # Reload: automatic link restart.
      # token: ""
      # # Id of the registry in Confluent Cloud, sent in the header target-sr-cluster.
      # # Set it for Confluent Cloud with oauth or token.
      # # Allowed: an id such as lsrc-abc123, or empty.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SCHEMA_REGISTRY__LOGICAL_CLUSTER.
      # # Reload: automatic link restart.
      # logical_cluster: ""
      # # Identity pool in Confluent Cloud, sent in the header Confluent-Identity-Pool-Id.
      # # Set it for Confluent Cloud with oauth or token.
      # # Allowed: an id such as pool-abc, or empty.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SCHEMA_REGISTRY__IDENTITY_POOL_ID.
      # # Reload: automatic link restart.
      # identity_pool_id: ""
      # # When the proxy in HTTPS_PROXY or HTTP_PROXY is used; auto uses it where no direct connection can be made, or the registry refuses it.
      # # Set always or never if only one way is permitted.
      # # Allowed: auto, always, never, or empty for auto.
      # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SCHEMA_REGISTRY__PROXY.
      # # Reload: automatic link restart.
      # proxy: ""
      # # Secures the connection to an https URL, with the keys of clusters.*.tls.
      # # Add it if the registry has a private CA, or requires a client certificate.
      # tls:
        # # CAs that sign the registry's certificates.
        # # Set it if they are signed by a private CA.
        # # Allowed: a PEM file, or empty for the system's authorities.
        # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SCHEMA_REGISTRY__TLS__CA_FILE.
        # # Reload: automatic link restart.
        # ca_file: ""
        # # Client certificate that Lockstep presents; needs key_file.
        # # Set it for a login by mutual TLS.
        # # Allowed: a PEM file, or empty.
        # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SCHEMA_REGISTRY__TLS__CERT_FILE.
        # # Reload: automatic link restart.
        # cert_file: ""
        # # Private key of the client certificate.
        # # Set it together with cert_file or cert_pem.
        # # Allowed: a PEM file, or empty.
        # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SCHEMA_REGISTRY__TLS__KEY_FILE.
        # # Reload: automatic link restart.
        # key_file: ""
        # # CAs that sign the registry's certificates, as PEM text.
        # # Use it in place of ca_file if they come from a variable.
        # # Allowed: env:NAME, file:PATH, or the PEM text itself.
        # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SCHEMA_REGISTRY__TLS__CA_PEM.
        # # Reload: automatic link restart.
        # ca_pem: ""
        # # Client certificate that Lockstep presents, as PEM text.
        # # Use it in place of cert_file if it comes from a variable.
        # # Allowed: env:NAME, file:PATH, or the PEM text itself.
        # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SCHEMA_REGISTRY__TLS__CERT_PEM.
        # # Reload: automatic link restart.
        # cert_pem: ""
        # # Private key of the client certificate, as PEM text.
        # # Use it in place of key_file if it comes from a variable.
        # # Allowed: env:NAME, file:PATH, or the PEM text itself.
        # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SCHEMA_REGISTRY__TLS__KEY_PEM.
        # # Reload: automatic link restart.
        # key_pem: ""
        # # Trust store with the CAs of the registry's certificates; its content decides its type.
        # # Use it in place of ca_file if you have a Java client's store.
        # # Allowed: a JKS, PKCS12 or PEM file, or empty.
        # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SCHEMA_REGISTRY__TLS__TRUSTSTORE_FILE.
        # # Reload: automatic link restart.
        # truststore_file: ""
        # # Password that opens truststore_file.
        # # Set it if the store has one; a JKS store can be read without it.
        # # Allowed: env:NAME, file:PATH (read again for new connections), or the password itself.
        # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SCHEMA_REGISTRY__TLS__TRUSTSTORE_PASSWORD.
        # # Reload: automatic link restart.
        # truststore_password: ""
        # # Key store with the client certificate and its key; its content decides its type.
        # # Use it in place of cert_file and key_file if you have a Java client's store.
        # # Allowed: a JKS, PKCS12 or PEM file, or empty.
        # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SCHEMA_REGISTRY__TLS__KEYSTORE_FILE.
        # # Reload: automatic link restart.
        # keystore_file: ""
        # # Password that opens keystore_file.
        # # Set it if the store has one.
        # # Allowed: env:NAME, file:PATH (read again for new connections), or the password itself.
        # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SCHEMA_REGISTRY__TLS__KEYSTORE_PASSWORD.
        # # Reload: automatic link restart.
        # keystore_password: ""
        # # Password that decrypts the client certificate's private key.
        # # Set it for an encrypted PEM key, or if a store's key has another password than keystore_password.
        # # Allowed: env:NAME, file:PATH (read again for new connections), or the password itself.
        # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SCHEMA_REGISTRY__TLS__KEY_PASSWORD.
        # # Reload: automatic link restart.
        # key_password: ""
        # # Host name expected in the registry's certificates.
        # # Set it if you connect through an address that they do not name.
        # # Allowed: a host name, or empty for that of url.
        # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SCHEMA_REGISTRY__TLS__SERVER_NAME.
        # # Reload: automatic link restart.
        # server_name: ""
        # # Accept any certificate of the trusted CAs, whatever host it names.
        # # Turn it on only if server_name cannot match; it equals Java's empty ssl.endpoint.identification.algorithm.
        # # Allowed: true, false.
        # # Default: false. Variable: LOCKSTEP_CLUSTERS__<NAME>__SCHEMA_REGISTRY__TLS__SKIP_HOSTNAME_VERIFICATION.
        # # Reload: automatic link restart.
        # skip_hostname_verification: false
        # # Accept any certificate, which allows interception.
        # # Turn it on only for a test.
        # # Allowed: true, false.
        # # Default: false. Variable: LOCKSTEP_CLUSTERS__<NAME>__SCHEMA_REGISTRY__TLS__INSECURE_SKIP_VERIFY.
        # # Reload: automatic link restart.
        # insecure_skip_verify: false
        # # Lowest TLS version that Lockstep accepts.
        # # Set 1.3 if your policy forbids 1.2.
        # # Allowed: 1.2, 1.3, or empty for 1.2.
        # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SCHEMA_REGISTRY__TLS__MIN_VERSION.
        # # Reload: automatic link restart.
        # min_version: ""
      # # Requests and renews the registry's bearer tokens, with the keys that clusters.*.sasl has for token_url.
      # # Use it in place of token or username if the registry accepts OAuth.
      # oauth:
        # # The endpoint from which Lockstep requests and renews tokens.
        # # Set it with client_id and a client secret, an assertion or a client certificate.
        # # Allowed: an https or http URL.
        # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SCHEMA_REGISTRY__OAUTH__TOKEN_URL.
        # # Reload: automatic link restart.
        # token_url: "https://login.example/token"
        # # The OAuth client that requests tokens.
        # # Required unless an assertion names the client.
        # # Allowed: an OAuth client id.
        # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SCHEMA_REGISTRY__OAUTH__CLIENT_ID.
        # # Reload: automatic link restart.
        # client_id: lockstep
        # # The secret of that OAuth client.
        # # Required unless there is an assertion or a client certificate.
        # # Allowed: env:NAME, file:PATH (read again for each token), or the secret itself.
        # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SCHEMA_REGISTRY__OAUTH__CLIENT_SECRET.
        # # Reload: automatic link restart.
        # client_secret: "env:CLIENT_SECRET"
        # # The scopes to request with each token.
        # # Set them if the token server or the registry requires any.
        # # Allowed: a list of scopes.
        # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SCHEMA_REGISTRY__OAUTH__SCOPES.
        # # Reload: automatic link restart.
        # scopes: []
        # # The audience to request with each token.
        # # Set it if the token server requires that parameter.
        # # Allowed: an audience, or empty.
        # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SCHEMA_REGISTRY__OAUTH__AUDIENCE.
        # # Reload: automatic link restart.
        # audience: ""
        # # CAs that sign the certificate of token_url.
        # # Set it if the token server has a private CA.
        # # Allowed: a JKS, PKCS12 or PEM file, or empty for the system's authorities.
        # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SCHEMA_REGISTRY__OAUTH__TOKEN_CA_FILE.
        # # Reload: automatic link restart.
        # token_ca_file: ""
        # # Password that opens token_ca_file.
        # # Set it if that file is a store with a password.
        # # Allowed: env:NAME, file:PATH (read again for new connections), or the password itself.
        # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SCHEMA_REGISTRY__OAUTH__TOKEN_CA_PASSWORD.
        # # Reload: automatic link restart.
        # token_ca_password: ""
        # # CAs that sign the certificate of token_url, as PEM text.
        # # Use it in place of token_ca_file if they come from a variable.
        # # Allowed: env:NAME, file:PATH, or the PEM text itself.
        # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SCHEMA_REGISTRY__OAUTH__TOKEN_CA_PEM.
        # # Reload: automatic link restart.
        # token_ca_pem: ""
        # # The OAuth grant with which tokens are requested.
        # # Set jwt-bearer if the token server expects the assertion as the grant, not as the client's credential.
        # # Allowed: client_credentials, jwt-bearer, or empty for client_credentials.
        # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SCHEMA_REGISTRY__OAUTH__GRANT_TYPE.
        # # Reload: automatic link restart.
        # grant_type: ""
        # # A JWT that another program signs and renews.
        # # Use it in place of client_secret, for example with a Kubernetes service account token.
        # # Allowed: file:PATH (read again for each token), env:NAME, or the JWT itself.
        # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SCHEMA_REGISTRY__OAUTH__ASSERTION.
        # # Reload: automatic link restart.
        # assertion: ""
        # # An RSA or P-256 private key with which Lockstep signs assertions.
        # # Use it in place of client_secret if the token server has the public key.
        # # Allowed: a PEM file, or empty.
        # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SCHEMA_REGISTRY__OAUTH__ASSERTION_KEY_FILE.
        # # Reload: automatic link restart.
        # assertion_key_file: ""
        # # The private key that signs assertions, as PEM text.
        # # Use it in place of assertion_key_file if it comes from a variable.
        # # Allowed: env:NAME, file:PATH, or the PEM text itself.
        # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SCHEMA_REGISTRY__OAUTH__ASSERTION_KEY_PEM.
        # # Reload: automatic link restart.
        # assertion_key_pem: ""
        # # Password that decrypts the key that signs assertions.
        # # Set it if that key is encrypted.
        # # Allowed: env:NAME, file:PATH (read again for new connections), or the password itself.
        # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SCHEMA_REGISTRY__OAUTH__ASSERTION_KEY_PASSWORD.
        # # Reload: automatic link restart.
        # assertion_key_password: ""
        # # The kid header of the assertions that Lockstep signs.
        # # Set it if the token server finds the public key by its id.
        # # Allowed: a key id, or empty.
        # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SCHEMA_REGISTRY__OAUTH__ASSERTION_KEY_ID.
        # # Reload: automatic link restart.
        # assertion_key_id: ""
        # # The iss claim of the assertions that Lockstep signs.
        # # Set it if the token server expects another value than client_id.
        # # Allowed: an issuer, or empty.
        # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SCHEMA_REGISTRY__OAUTH__ASSERTION_ISSUER.
        # # Reload: automatic link restart.
        # assertion_issuer: ""
        # # The sub claim of the assertions that Lockstep signs.
        # # Set it if the token server expects another value than client_id.
        # # Allowed: a subject, or empty.
        # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SCHEMA_REGISTRY__OAUTH__ASSERTION_SUBJECT.
        # # Reload: automatic link restart.
        # assertion_subject: ""
        # # The aud claim of the assertions that Lockstep signs.
        # # Set it if the token server expects another value than token_url.
        # # Allowed: an audience, or empty.
        # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SCHEMA_REGISTRY__OAUTH__ASSERTION_AUDIENCE.
        # # Reload: automatic link restart.
        # assertion_audience: ""
        # # Time until an assertion that Lockstep signs expires; 0 is 5m.
        # # Lower it if the token server accepts only shorter ones.
        # # Allowed: a duration with its unit, at most 24h.
        # # Default: 0s. Variable: LOCKSTEP_CLUSTERS__<NAME>__SCHEMA_REGISTRY__OAUTH__ASSERTION_LIFETIME.
        # # Reload: automatic link restart.
        # assertion_lifetime: "0s"
        # # Further headers and claims for assertions, which override the other assertion keys.
        # # Use it for what has no key here, such as an x5t header.
        # # Allowed: a JSON file with the objects header and payload, or empty.
        # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SCHEMA_REGISTRY__OAUTH__ASSERTION_TEMPLATE_FILE.
        # # Reload: automatic link restart.
        # assertion_template_file: ""
        # # Client certificate that Lockstep presents to token_url.
        # # Set it, with token_key_pem, if the token server authenticates clients by mutual TLS.
        # # Allowed: env:NAME, file:PATH, or the PEM text itself.
        # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SCHEMA_REGISTRY__OAUTH__TOKEN_CERT_PEM.
        # # Reload: automatic link restart.
        # token_cert_pem: ""
        # # Private key of the client certificate for token_url.
        # # Set it together with token_cert_pem.
        # # Allowed: env:NAME, file:PATH, or the PEM text itself.
        # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SCHEMA_REGISTRY__OAUTH__TOKEN_KEY_PEM.
        # # Reload: automatic link restart.
        # token_key_pem: ""
        # # Key store with the client certificate for token_url and its key.
        # # Use it in place of token_cert_pem and token_key_pem if you have a Java client's store.
        # # Allowed: a JKS, PKCS12 or PEM file, or empty.
        # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SCHEMA_REGISTRY__OAUTH__TOKEN_KEYSTORE_FILE.
        # # Reload: automatic link restart.
        # token_keystore_file: ""
        # # Password that opens token_keystore_file.
        # # Set it if the store has one.
        # # Allowed: env:NAME, file:PATH (read again for new connections), or the password itself.
        # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SCHEMA_REGISTRY__OAUTH__TOKEN_KEYSTORE_PASSWORD.
        # # Reload: automatic link restart.
        # token_keystore_password: ""
        # # Password that decrypts the private key of the client certificate for token_url.
        # # Set it for an encrypted PEM key, or if the key has another password than its store.
        # # Allowed: env:NAME, file:PATH (read again for new connections), or the password itself.
        # # Default: empty. Variable: LOCKSTEP_CLUSTERS__<NAME>__SCHEMA_REGISTRY__OAUTH__TOKEN_KEY_PASSWORD.
        # # Reload: automatic link restart.
        # token_key_password: ""
  backup: {brokers: ["10.1.0.1:9092"]}

# The links, each of which copies from one cluster to another; required unless there are archives.
links:
  # Name of the link in commands and metrics, and of its state topic lockstep.NAME.state.
  # Choose it once: under another name, the link does not find its stored progress.
  # Allowed: letters, digits, dots, underscores and hyphens, at most 100 characters.
  # Required. Variable: LOCKSTEP_LINKS__<N>__NAME.
  # Reload: automatic link restart.
  - name: dr
    # What the copy is for: standby is an exact copy that you can fail over to, and staging a copy that rules may filter and mask.
    # Set staging for a test environment; such a link rejects failovers and drills.
    # Allowed: standby, staging.
    # Default: standby. Variable: LOCKSTEP_LINKS__<N>__PURPOSE.
    # Reload: automatic link restart.
    purpose: standby
    # Cluster that the link copies from.
    # Leave it after a failover: the reverse link copies the other way.
    # Allowed: a name under clusters.
    # Required. Variable: LOCKSTEP_LINKS__<N>__SOURCE.
    # Reload: automatic link restart.
    source: primary
    # Cluster that the link copies to, which also holds its state topic.
    # For another standby, add a link with a new name.
    # Allowed: a name under clusters, not the source.
    # Required. Variable: LOCKSTEP_LINKS__<N>__TARGET.
    # Reload: automatic link restart.
    target: backup
    # Makes this link the reverse of the named one, idle until that link's failback.
    # Give every standby link a reverse link, since a failback needs one.
    # Allowed: the name of a link between the same clusters in the other direction, or empty.
    # Default: empty. Variable: LOCKSTEP_LINKS__<N>__REVERSE_OF.
    # Reload: automatic link restart.
    reverse_of: ""
    # Which topics are copied, and the names of their mirrors on the target.
    topics:
      # Source topics to copy; internal ones (__.*, lockstep\..*, MirrorMaker 2's own, heartbeats) must be named literally.
      # Use .* for a complete standby; new topics that match are copied within seconds.
      # Allowed: a list of RE2 patterns, each for whole names.
      # Required. Variable: LOCKSTEP_LINKS__<N>__TOPICS__INCLUDE.
      # Reload: immediately.
      include: [".*"]
      # Source topics that are not copied although include matches them.
      # List what the standby does not need; the mirror of a topic that you exclude later stays as it is.
      # Allowed: a list of RE2 patterns, each for whole names.
      # Default: empty. Variable: LOCKSTEP_LINKS__<N>__TOPICS__EXCLUDE.
      # Reload: immediately.
      exclude: []
      # Name of each mirror on the target, with {topic} for its name on the source.
      # Set a prefix, as in primary.{topic}, if the target has its own topics of the same names or your consumers expect MirrorMaker 2's.
      # Allowed: letters, digits, dots, underscores, hyphens and exactly one {topic}; not beginning with lockstep. or __.
      # Default: {topic}. Variable: LOCKSTEP_LINKS__<N>__TOPICS__RENAME.
      # Reload: automatic link restart.
      rename: "{topic}"
      # # Patterns that name mirrors; the first match wins, and topics.rename names all other topics.
      # # Use them to replace a prefix, or to rename only some topics.
      # renames:
        # # Source topics that this entry renames.
        # # Put the parts of the name that you keep in parentheses.
        # # Allowed: an RE2 pattern for whole names.
        # # Required. Variable: LOCKSTEP_LINKS__<N>__TOPICS__RENAMES__<N>__MATCH.
        # # Reload: automatic link restart.
        # - match: "prod\\.(.*)"
          # # Name of the mirror, with $1 for the first group of match.
          # # With a reverse link it must be reversible, as a changed prefix or suffix is.
          # # Allowed: a topic name with $1, ${1} or ${name} for groups of match.
          # # Required. Variable: LOCKSTEP_LINKS__<N>__TOPICS__RENAMES__<N>__TO.
          # # Reload: automatic link restart.
          # to: "staging.$1"
    # Where the first copy of a topic starts; lanes that have started are not moved.
    # Set a later start if the target does not need the older records, which are then never copied.
    # Allowed: earliest, latest, last 1000, a day such as yesterday or 2026-01-31, or a time such as -24h, 2026-01-31T08:00:00Z or 1769846400s.
    # Default: earliest. Variable: LOCKSTEP_LINKS__<N>__START.
    # Reload: immediately.
    start: earliest
    # Time at which copying ends: each lane finishes at its first record that is not older.
    # Set it to copy a slice for staging; a failover of such a link is unsafe.
    # Allowed: now, a last day such as yesterday or 2026-01-31, or a time such as -24h or 2026-01-31T08:00:00Z.
    # Default: empty. Variable: LOCKSTEP_LINKS__<N>__STOP_AT.
    # Reload: immediately.
    stop_at: ""
    # Whether only committed records are copied, or also those of open and aborted transactions.
    # Use read_uncommitted only if consumers need those: they become ordinary records on the target.
    # Allowed: read_committed, read_uncommitted.
    # Default: read_committed. Variable: LOCKSTEP_LINKS__<N>__ISOLATION.
    # Reload: automatic link restart.
    isolation: read_committed
    # What a lane does if the source deleted records before they were copied: record the gap and continue, or stop until lockstep lanes retry.
    # Use pause if an operator must see the loss before consumers get later records.
    # Allowed: continue, pause.
    # Default: continue. Variable: LOCKSTEP_LINKS__<N>__ON_GAP.
    # Reload: immediately.
    on_gap: continue
    # Whether records get the target's next offsets, or keep their source offsets where that is possible.
    # Use preserve if consumers keep their offsets outside Kafka, as Flink and Spark do.
    # Allowed: map, preserve.
    # Default: map. Variable: LOCKSTEP_LINKS__<N>__OFFSETS.
    # Reload: automatic link restart.
    offsets: map
    # Whether an unplanned failover leaves all copied records, or only whole transactions and the offsets that they committed.
    # Choose whole for exactly-once applications; it needs Kafka 4.0 with transaction.version=2, and READ on __consumer_offsets.
    # Allowed: all, whole.
    # Default: all. Variable: LOCKSTEP_LINKS__<N>__TRANSACTIONS.
    # Reload: automatic link restart.
    transactions: all
    # Whether the link and its reverse link may write transaction markers: seals, and with offsets: preserve, holes and the reserve.
    # Choose none only if a client library delivers markers as records: without a seal, a batch can be written twice after a crash.
    # Allowed: allow, none.
    # Default: allow. Variable: LOCKSTEP_LINKS__<N>__MARKERS.
    # Reload: automatic link restart.
    markers: allow
    # Replicas of new mirrors; 0 uses the higher of the source topic's and the target's default, up to the number of target brokers, and -1 the target's default.
    # Set it if the target should keep more or fewer replicas than the source.
    # Allowed: a whole number, at least -1, at most 32767.
    # Default: 0 replicas. Variable: LOCKSTEP_LINKS__<N>__REPLICATION_FACTOR.
    # Reload: immediately.
    replication_factor: 0
    # How topic configs are synced to the mirrors.
    configs:
      # Sync the source's topic configs to the mirrors, every 30 seconds.
      # Turn it off only if you manage all configs of the mirrors yourself.
      # Allowed: true, false.
      # Default: true. Variable: LOCKSTEP_LINKS__<N>__CONFIGS__SYNC.
      # Reload: immediately.
      sync: true
      # Names of topic configs that are not synced.
      # List those that should differ on the target, such as retention\..* to keep records longer there.
      # Allowed: a list of RE2 patterns, each for whole names.
      # Default: empty. Variable: LOCKSTEP_LINKS__<N>__CONFIGS__EXCLUDE.
      # Reload: immediately.
      exclude: []
      # Overwrite topic configs that another client set on the target.
      # Turn it on to undo manual changes automatically; leave it off if a tool such as Strimzi's Topic Operator declares the mirrors.
      # Allowed: true, false.
      # Default: false. Variable: LOCKSTEP_LINKS__<N>__CONFIGS__FORCE.
      # Reload: immediately.
      force: false
      # Do not create a mirror if the target rejects one of its configs.
      # Turn it on if a mirror without those configs is worse for you than none.
      # Allowed: true, false.
      # Default: false. Variable: LOCKSTEP_LINKS__<N>__CONFIGS__STRICT.
      # Reload: immediately.
      strict: false
      # Retention of mirrors: open is unlimited, and Lockstep deletes what the source has deleted; source copies the source's limits, and is the default for staging without stop_at.
      # Use source if the target must limit its disks while Lockstep is not running; it may then delete a record before the source does.
      # Allowed: open, source.
      # Default: open. Variable: LOCKSTEP_LINKS__<N>__CONFIGS__RETENTION.
      # Reload: immediately.
      retention: open
    # How the source's ACLs are synced to the target.
    acls:
      # Sync the ACLs on the link's topics and groups, and on their users' transactional ids.
      # Turn it on if the clusters have an authorizer, so that applications have access after a failover.
      # Allowed: true, false.
      # Default: false. Variable: LOCKSTEP_LINKS__<N>__ACLS__SYNC.
      # Reload: immediately.
      sync: false
      # When synced ACLs grant write access on the target: at the failover (dr) or immediately (migrate).
      # Use migrate if applications must write there without a failover, as in staging.
      # Allowed: dr, migrate.
      # Default: dr. Variable: LOCKSTEP_LINKS__<N>__ACLS__MODE.
      # Reload: immediately.
      mode: dr
      # Also sync the ACLs on consumer groups, if groups.sync is true.
      # Turn it off if you manage those on the target yourself.
      # Allowed: true, false.
      # Default: true. Variable: LOCKSTEP_LINKS__<N>__ACLS__GROUPS.
      # Reload: immediately.
      groups: true
    # How the source's client quotas are synced to the target.
    quotas:
      # Sync client quotas to the target, except Lockstep's own.
      # Turn it on if applications should have the same limits after a failover.
      # Allowed: true, false.
      # Default: false. Variable: LOCKSTEP_LINKS__<N>__QUOTAS__SYNC.
      # Reload: immediately.
      sync: false
    # Secret key of hashes and realistic masks, of at least 16 bytes.
    # Required if a rule has those; another key gives other values, so refresh the link after you change it.
    # Allowed: env:NAME, file:PATH (reloaded when it changes), or the key itself.
    # Default: empty. Variable: LOCKSTEP_LINKS__<N>__MASK_KEY.
    # Reload: immediately.
    mask_key: ""
    # Topics that a staging link copies with all fields in clear, unless their rule has allow or mask.
    # List those without personal data: a topic that has no rule and is not listed is not copied.
    # Allowed: a list of RE2 patterns, each for whole names.
    # Default: empty. Variable: LOCKSTEP_LINKS__<N>__UNMASKED.
    # Reload: immediately.
    unmasked: []
    # # Filters and masks of a staging link; the first rule that matches a topic applies.
    # # The command lockstep rules suggest drafts them, and lockstep rules test shows their result.
    # rules:
      # # Source topics to which this rule applies.
      # # Put narrow patterns before broad ones.
      # # Allowed: a list of RE2 patterns, each for whole names.
      # # Required. Variable: LOCKSTEP_LINKS__<N>__RULES__<N>__TOPICS.
      # # Reload: immediately.
      # - topics: ["users"]
        # # Format in which the rule reads record values.
        # # Match the producers' serializer; avro and protobuf need the source's schema_registry, and text has no fields.
        # # Allowed: json, avro, protobuf, text.
        # # Default: json. Variable: LOCKSTEP_LINKS__<N>__RULES__<N>__FORMAT.
        # # Reload: immediately.
        # format: json
        # # Format in which the rule reads record keys; empty is the rule's format if the key starts like it, and otherwise text.
        # # Set it for binary keys, such as long for LongSerializer.
        # # Allowed: text, json, avro, protobuf, int, long, or empty.
        # # Default: empty. Variable: LOCKSTEP_LINKS__<N>__RULES__<N>__KEY_FORMAT.
        # # Reload: immediately.
        # key_format: ""
        # # Condition that a record must meet to be copied, such as value.country == "DE" for one country.
        # # Set it to filter by content, and test optional fields with has().
        # # Allowed: CEL over key, value, headers, timestamp.
        # # Default: empty. Variable: LOCKSTEP_LINKS__<N>__RULES__<N>__KEEP.
        # # Reload: immediately.
        # keep: ""
        # # Fraction of the record keys to copy; every topic gets the same keys.
        # # Lower it for a smaller copy whose topics still join.
        # # Allowed: a number above 0, at most 1.
        # # Default: 1. Variable: LOCKSTEP_LINKS__<N>__RULES__<N>__SAMPLE.
        # # Reload: immediately.
        # sample: 1
        # # Field that sample uses in place of the key; of several, the first that is neither missing nor null.
        # # Name the field that holds another topic's key, so that orders follow their customers.
        # # Allowed: a path such as value.customer_id, or a list of them.
        # # Default: empty. Variable: LOCKSTEP_LINKS__<N>__RULES__<N>__SAMPLE_BY.
        # # Reload: immediately.
        # sample_by: []
        # # Where the first copy or a refresh of the rule's topics starts, in place of the link's start and of --from.
        # # Use earliest for compacted topics that a slice refers to.
        # # Allowed: as the link's start; empty is the link's.
        # # Default: empty. Variable: LOCKSTEP_LINKS__<N>__RULES__<N>__START.
        # # Reload: immediately.
        # start: ""
        # # Time at which copying the rule's topics ends, in place of the link's stop_at and of --to.
        # # Use never for compacted topics that a slice refers to, since a key's only record may be newer than the slice.
        # # Allowed: never, or as the link's stop_at; empty is the link's.
        # # Default: empty. Variable: LOCKSTEP_LINKS__<N>__RULES__<N>__STOP_AT.
        # # Reload: immediately.
        # stop_at: ""
        # # What a record that the rule cannot read causes: the lane stops, or the record is counted and dropped.
        # # Use drop if the copy may lack such records.
        # # Allowed: stop, drop.
        # # Default: stop. Variable: LOCKSTEP_LINKS__<N>__RULES__<N>__ON_ERROR.
        # # Reload: immediately.
        # on_error: stop
        # # Fields that stay in clear; all others without a mask are removed, and the key is hashed unless it is listed.
        # # List each field that says nothing about a person; as any allows all that is below a path, also later fields.
        # # Allowed: at most 1000 paths, such as value.id or value.id as number.
        # # Default: empty. Variable: LOCKSTEP_LINKS__<N>__RULES__<N>__ALLOW.
        # # Reload: immediately.
        # allow: []
        # # States that the rule passes only the fields that it names, each in its shape.
        # # Required with allow or mask.
        # # Allowed: true, false.
        # # Default: false. Variable: LOCKSTEP_LINKS__<N>__RULES__<N>__STRICT.
        # # Reload: immediately.
        # strict: false
        # # Masks, each of which replaces or removes a field.
        # # Add one for each field with personal data.
        # mask:
          # # Path of the field to mask, in the record's key, value or headers.
          # # Required unless tag selects the fields.
          # # Allowed: a path such as key, headers.ip, value.cards[*].no or value.**.email.
          # # Default: empty. Variable: LOCKSTEP_LINKS__<N>__RULES__<N>__MASK__<N>__FIELD.
          # # Reload: immediately.
          # - field: value.email
            # # What the field becomes: removed, a constant, its last n characters, a keyed hash of the same type, a realistic value, or another value of the same form.
            # # Use hash for identifiers, and form or a realistic value where staging parses the field; these need mask_key.
            # # Allowed: remove, constant, last, hash, email, name, phone, date, noise, form.
            # # Required. Variable: LOCKSTEP_LINKS__<N>__RULES__<N>__MASK__<N>__WITH.
            # # Reload: immediately.
            # with: remove
            # # Value that the constant mask writes in place of the field's own.
            # # Required with constant; choose one that the field's schema accepts.
            # # Allowed: text, number or boolean.
            # # Default: empty. Variable: LOCKSTEP_LINKS__<N>__RULES__<N>__MASK__<N>__VALUE.
            # # Reload: immediately.
            # value: ""
            # # Number of characters or digits that the last mask keeps at the end of the field.
            # # Required with last, such as 4 for a card number.
            # # Allowed: 1 to 1000.
            # # Default: 0. Variable: LOCKSTEP_LINKS__<N>__RULES__<N>__MASK__<N>__N.
            # # Reload: immediately.
            # n: 0
            # # Selects every field that has this tag in the record's schema.
            # # Use it in place of field if your schemas mark personal data.
            # # Allowed: a schema's tag such as PII.
            # # Default: empty. Variable: LOCKSTEP_LINKS__<N>__RULES__<N>__MASK__<N>__TAG.
            # # Reload: immediately.
            # tag: ""
            # # Copy records whose schema lacks the field, where the lane would otherwise stop.
            # # Turn it on if only some versions of the schema have it; after a rename, mask both names.
            # # Allowed: true, false.
            # # Default: false. Variable: LOCKSTEP_LINKS__<N>__RULES__<N>__MASK__<N>__OPTIONAL.
            # # Reload: immediately.
            # optional: false
            # # Largest number of days by which the date mask moves a date, earlier or later; 0 means 30.
            # # Raise it to hide more; dates that are joined need the same number. With it, form moves dates in other spellings alike.
            # # Allowed: 1 to 3650, or 0 for 30.
            # # Default: 0. Variable: LOCKSTEP_LINKS__<N>__RULES__<N>__MASK__<N>__DAYS.
            # # Reload: immediately.
            # days: 0
            # # What a number counts since 1970, for the date mask on a field whose schema does not say.
            # # Set it for dates that are plain numbers, which are otherwise hashed.
            # # Allowed: days, seconds, millis, micros, nanos, or empty.
            # # Default: empty. Variable: LOCKSTEP_LINKS__<N>__RULES__<N>__MASK__<N>__UNIT.
            # # Reload: immediately.
            # unit: ""
            # # Largest change that the noise mask makes, as a fraction of the number; 0 means 0.1.
            # # Raise it to hide more; numbers that must stay equal need the same fraction.
            # # Allowed: a number above 0 and at most 1, or 0 for 0.1.
            # # Default: 0. Variable: LOCKSTEP_LINKS__<N>__RULES__<N>__MASK__<N>__FRACTION.
            # # Reload: immediately.
            # fraction: 0
    # Source topics of a staging link whose records go to the partition that Kafka's default partitioner gives their masked key.
    # List topics with masked keys that staging's applications join or write to; their offsets are then not translated.
    # Allowed: a list of RE2 patterns, each for whole names.
    # Default: empty. Variable: LOCKSTEP_LINKS__<N>__REPARTITION.
    # Reload: automatic link restart.
    repartition: []
    # How schemas are copied from the source's registry to the target's.
    schemas:
      # Copy subjects with their versions and configs to the target's registry.
      # Turn it on if records refer to schemas and each cluster has its own schema_registry; exclude the topic _schemas then.
      # Allowed: true, false.
      # Default: false. Variable: LOCKSTEP_LINKS__<N>__SCHEMAS__SYNC.
      # Reload: automatic link restart.
      sync: false
      # Time between full comparisons of both registries; new schema ids are noticed within seconds anyway.
      # Raise it if the comparisons load a large registry.
      # Allowed: a duration with its unit (ms, s, m, h, d), such as 2s or 1m30s, at least 1s, at most 24h.
      # Default: 1m. Variable: LOCKSTEP_LINKS__<N>__SCHEMAS__INTERVAL.
      # Reload: automatic link restart.
      interval: "1m"
      # Subjects to copy besides those of the copied topics.
      # On a staging link, list the subjects of record types that are too rare for a sample.
      # Allowed: a list of RE2 patterns, each for whole names.
      # Default: empty. Variable: LOCKSTEP_LINKS__<N>__SCHEMAS__INCLUDE.
      # Reload: automatic link restart.
      include: []
      # Subjects that are not copied, unless a copied schema refers to them.
      # List those that the target does not need.
      # Allowed: a list of RE2 patterns, each for whole names.
      # Default: empty. Variable: LOCKSTEP_LINKS__<N>__SCHEMAS__EXCLUDE.
      # Reload: automatic link restart.
      exclude: []
      # Topics whose record keys get the target's schema ids in place of the source's.
      # Use it if the target's registry cannot import ids, and only for keys that have Confluent's framing.
      # Allowed: a list of RE2 patterns, each for whole names.
      # Default: empty. Variable: LOCKSTEP_LINKS__<N>__SCHEMAS__REWRITE_KEYS.
      # Reload: automatic link restart.
      rewrite_keys: []
      # Topics whose record values get the target's schema ids in place of the source's.
      # Use it if the target's registry cannot import ids, and only for values that have Confluent's framing.
      # Allowed: a list of RE2 patterns, each for whole names.
      # Default: empty. Variable: LOCKSTEP_LINKS__<N>__SCHEMAS__REWRITE_VALUES.
      # Reload: automatic link restart.
      rewrite_values: []
    # How the committed offsets of consumer groups are synced.
    groups:
      # Source groups whose committed offsets are synced; Lockstep's own never are.
      # Narrow it if only some applications move in a failover.
      # Allowed: a list of RE2 patterns, each for whole names.
      # Default: .*. Variable: LOCKSTEP_LINKS__<N>__GROUPS__INCLUDE.
      # Reload: immediately.
      include: [".*"]
      # Source groups that are not synced although include matches them.
      # Your list replaces the default one, so repeat the patterns that you want to keep.
      # Allowed: a list of RE2 patterns, each for whole names.
      # Default: console-consumer-.*,connect-.*,__.*. Variable: LOCKSTEP_LINKS__<N>__GROUPS__EXCLUDE.
      # Reload: immediately.
      exclude: ["console-consumer-.*", "connect-.*", "__.*"]
      # Name of each group on the target, with {group} for its name on the source.
      # Set a prefix if the target has its own groups of the same names; consumers must then use the new name there.
      # Allowed: text with exactly one {group}; names that start with lockstep. are rejected.
      # Default: {group}. Variable: LOCKSTEP_LINKS__<N>__GROUPS__RENAME.
      # Reload: immediately.
      rename: "{group}"
      # How often committed offsets are translated and committed on the target.
      # Lower it so that consumers repeat less after a failover, or raise it for fewer requests to the coordinators.
      # Allowed: a duration with its unit (ms, s, m, h, d), such as 2s or 1m30s, at least 500ms, at most 1h.
      # Default: 2s. Variable: LOCKSTEP_LINKS__<N>__GROUPS__INTERVAL.
      # Reload: immediately.
      interval: "2s"
      # Commit translated offsets on the target; false only shows them.
      # Turn it off if consumers find their own offsets, for example in MirrorMaker 2's checkpoints.
      # Allowed: true, false.
      # Default: true. Variable: LOCKSTEP_LINKS__<N>__GROUPS__SYNC.
      # Reload: immediately.
      sync: true
      # Records by which a source offset may move back before the target keeps its previous offset for rewind_hold.
      # Raise it if applications rewind further on purpose.
      # Allowed: a whole number, at least 0.
      # Default: 10000 records. Variable: LOCKSTEP_LINKS__<N>__GROUPS__MAX_REWIND.
      # Reload: immediately.
      max_rewind: 10000
      # How long the target keeps its previous offset after a larger rewind, unless lockstep groups accept confirms it.
      # Raise it for more time to notice a wrong reset.
      # Allowed: a duration with its unit (ms, s, m, h, d), such as 2s or 1m30s, at most 720h.
      # Default: 5m. Variable: LOCKSTEP_LINKS__<N>__GROUPS__REWIND_HOLD.
      # Reload: immediately.
      rewind_hold: "5m"
      # Groups whose offsets are committed on the target only after their output is copied.
      # List the applications that read from Kafka and write to it, so that a failover loses none of their output; Kafka Streams is detected.
      # Allowed: a list of RE2 patterns, each for whole names.
      # Default: empty. Variable: LOCKSTEP_LINKS__<N>__GROUPS__PIPELINES.
      # Reload: immediately.
      pipelines: []
      # Sync the groups of Kafka Connect sinks whose config topic is copied, despite connect-.* in exclude; false by default if you set exclude or rename that topic.
      # Set it to true if you need those sinks although you set exclude, or the link renames the config topic.
      # Allowed: true, false.
      # Default: true. Variable: LOCKSTEP_LINKS__<N>__GROUPS__CONNECT_SINKS.
      # Reload: immediately.
      connect_sinks: true
      # Raise alarms for consumer groups that are behind or stalled on the source.
      # Turn it off if you monitor consumer lag elsewhere; offsets are still synced, and lag is still shown.
      # Allowed: true, false.
      # Default: true. Variable: LOCKSTEP_LINKS__<N>__GROUPS__ALARMS.
      # Reload: immediately.
      alarms: true
    # Topics for programs that read MirrorMaker 2's, and how to find the MirrorMaker 2 that the link takes over.
    mirrormaker:
      # Write MirrorMaker 2's checkpoints, offset syncs and heartbeats, in their original formats.
      # Turn it on if RemoteClusterUtils, MirrorClient or a monitoring tool reads them; Lockstep does not need them.
      # Allowed: true, false.
      # Default: false. Variable: LOCKSTEP_LINKS__<N>__MIRRORMAKER__TOPICS.
      # Reload: automatic link restart.
      topics: false
      # Cluster on which the topic of offset syncs is written.
      # Set source if its readers expect it there, which is MirrorMaker 2's default.
      # Allowed: target, source.
      # Default: target. Variable: LOCKSTEP_LINKS__<N>__MIRRORMAKER__OFFSET_SYNCS.
      # Reload: automatic link restart.
      offset_syncs: target
      # Text between the parts of these topics' names, like the first dot in primary.checkpoints.internal.
      # Set it to your replication.policy.separator if you had changed that.
      # Allowed: letters, digits, dots, underscores and hyphens, at most 20; empty only with mirrormaker.policy.
      # Default: .. Variable: LOCKSTEP_LINKS__<N>__MIRRORMAKER__SEPARATOR.
      # Reload: automatic link restart.
      separator: .
      # Apply the rules of MirrorMaker 2's DefaultReplicationPolicy or IdentityReplicationPolicy for cycles, heartbeats and the configs of new mirrors.
      # Set it when the link replaces a flow of MirrorMaker 2; it renames nothing, so for default also put the source's prefix in topics.rename.
      # Allowed: default, identity, or empty.
      # Default: empty. Variable: LOCKSTEP_LINKS__<N>__MIRRORMAKER__POLICY.
      # Reload: automatic link restart.
      policy: ""
      # Parts of mirrormaker.topics that are not written: heartbeats is the target's topic of that name, source_heartbeats the source's, and heartbeat_copies are topics such as primary.heartbeats.
      # List those that no program reads.
      # Allowed: a list of checkpoints, offset_syncs, heartbeats, source_heartbeats, heartbeat_copies.
      # Default: empty. Variable: LOCKSTEP_LINKS__<N>__MIRRORMAKER__SKIP.
      # Reload: automatic link restart.
      skip: []
      # Name of the checkpoints topic, in place of the one made from the source's name.
      # Set it if a custom replication policy gave the topic another name.
      # Allowed: a name such as primary.checkpoints.internal, or empty.
      # Default: empty. Variable: LOCKSTEP_LINKS__<N>__MIRRORMAKER__CHECKPOINTS_TOPIC.
      # Reload: automatic link restart.
      checkpoints_topic: ""
      # Name of the topic of offset syncs, in place of the one made from a cluster's name.
      # Set it if a custom replication policy gave the topic another name.
      # Allowed: a name such as mm2-offset-syncs.backup.internal, or empty.
      # Default: empty. Variable: LOCKSTEP_LINKS__<N>__MIRRORMAKER__OFFSET_SYNCS_TOPIC.
      # Reload: automatic link restart.
      offset_syncs_topic: ""
      # The group.id, on the target, of the MirrorMaker 2 that this link takes over.
      # Set it if that is not the default, so that Lockstep notices workers that still run.
      # Allowed: a group id such as primary-mm2, or empty.
      # Default: empty. Variable: LOCKSTEP_LINKS__<N>__MIRRORMAKER__CONNECT_GROUP.
      # Reload: automatic link restart.
      connect_group: ""
      # The config.storage.topic, on the target, of the MirrorMaker 2 that this link takes over.
      # Set it if that is not the default, as when the connectors ran on a Kafka Connect cluster.
      # Allowed: a name such as mm2-configs.primary.internal, or empty.
      # Default: empty. Variable: LOCKSTEP_LINKS__<N>__MIRRORMAKER__CONNECT_CONFIG_TOPIC.
      # Reload: automatic link restart.
      connect_config_topic: ""
      # The offset.storage.topic, on the target, of the MirrorMaker 2 that this link takes over.
      # Set it if that is not the default, as when the connectors ran on a Kafka Connect cluster.
      # Allowed: a name such as mm2-offsets.primary.internal, or empty.
      # Default: empty. Variable: LOCKSTEP_LINKS__<N>__MIRRORMAKER__CONNECT_OFFSETS_TOPIC.
      # Reload: automatic link restart.
      connect_offsets_topic: ""
    # Limits that apply to this link alone.
    limits:
      # Most that each node fetches from the source for this link, or all nodes together for a staging link; 0 is unlimited.
      # Set it to protect the source or the network during a first copy; below the producers' rate, lag grows.
      # Allowed: a number of bytes per second or a size such as 64MiB.
      # Default: 0. Variable: LOCKSTEP_LINKS__<N>__LIMITS__BYTES_PER_SECOND.
      # Reload: immediately.
      bytes_per_second: 0
    # Largest batch that a lane makes by merging small ones; auto is 1MiB, or less if a quota requires it.
    # Lower it or turn it off for consumers with limits that Lockstep cannot see; a distant target is then slower.
    # Allowed: auto, off, or a size from 1KiB to 4MiB.
    # Default: auto. Variable: LOCKSTEP_LINKS__<N>__MERGE.
    # Reload: immediately.
    merge: auto
    # # Topics with another limit than merge; the first match wins.
    # # Use it if only the consumers of some topics need small batches.
    # merge_topics:
      # # Source topics to which this entry applies.
      # # Put narrow patterns before broad ones.
      # # Allowed: a list of RE2 patterns, each for whole names.
      # # Required. Variable: LOCKSTEP_LINKS__<N>__MERGE_TOPICS__<N>__TOPICS.
      # # Reload: immediately.
      # - topics: ["jobs"]
        # # Largest merged batch for these topics, in place of the link's merge.
        # # Use off to keep the source's batches.
        # # Allowed: auto, off, or a size from 1KiB to 4MiB.
        # # Required. Variable: LOCKSTEP_LINKS__<N>__MERGE_TOPICS__<N>__MERGE.
        # # Reload: immediately.
        # merge: "64KiB"
    # Users, client ids and share groups whose quotas or existence do not limit merging.
    # List one that lockstep status names as the limit, if it does not read the mirrors or can take large batches.
    # Allowed: a list of RE2 patterns, each for whole names.
    # Default: empty. Variable: LOCKSTEP_LINKS__<N>__MERGE_IGNORES.
    # Reload: immediately.
    merge_ignores: []
    # Options for a failover of this link.
    failover:
      # Entry of clusters whose login --fence uses on the source.
      # To keep the fence's ACLs from the everyday user, add the source a second time with other credentials, and name that entry here.
      # Allowed: a name under clusters, or empty for the source itself.
      # Default: empty. Variable: LOCKSTEP_LINKS__<N>__FAILOVER__FENCE_AS.
      # Reload: immediately.
      fence_as: ""
    # Rehearsals of a failover that the service runs on a schedule.
    drill:
      # Interval between drills that the service runs automatically.
      # Set it to learn before an outage that a failover would not work.
      # Allowed: a duration with its unit, such as 7d, at least 10m; 0 for never.
      # Default: 0s. Variable: LOCKSTEP_LINKS__<N>__DRILL__EVERY.
      # Reload: immediately.
      every: "0s"
    # Comparisons of source and target records that the service runs on a schedule.
    verify:
      # Interval between comparisons; each resumes where the last one stopped.
      # Set it to have every copied record checked once, at the cost of reading it from both clusters.
      # Allowed: a duration with its unit, such as 1h, at least 1s; 0 for never.
      # Default: 0s. Variable: LOCKSTEP_LINKS__<N>__VERIFY__EVERY.
      # Reload: immediately.
      every: "0s"
      # Most that scheduled comparisons read from both clusters together; 0 is unlimited.
      # Keep it above twice the link's throughput, or they fall behind.
      # Allowed: a number of bytes per second or a size such as 64MiB.
      # Default: 20MB/s. Variable: LOCKSTEP_LINKS__<N>__VERIFY__BYTES_PER_SECOND.
      # Reload: immediately.
      bytes_per_second: 20MB/s

# Programs that a failover runs, without a shell and with the run as JSON on standard input.
hooks:
  # Program that a failover runs first; if it fails, nothing is changed.
  # Use it to notify people or to stop applications.
  # Allowed: a program and its arguments, such as [/etc/lockstep/move-dns, backup], or empty for none.
  # Default: empty. Variable: LOCKSTEP_HOOKS__BEFORE_FAILOVER. Flag: --hooks.before_failover.
  # Reload: immediately.
  before_failover: []
  # Program that a failover runs when the target is ready for clients.
  # Use it to point the stopped applications at the target and start them.
  # Allowed: a program and its arguments, such as [/etc/lockstep/move-dns, backup], or empty for none.
  # Default: empty. Variable: LOCKSTEP_HOOKS__AFTER_FAILOVER. Flag: --hooks.after_failover.
  # Reload: immediately.
  after_failover: []
  # Time after which a hook is stopped and its step fails.
  # Raise it if a hook waits for applications to stop or start.
  # Allowed: a duration with its unit (ms, s, m, h, d), such as 2s or 1m30s, at least 1s, at most 1h.
  # Default: 1m. Variable: LOCKSTEP_HOOKS__TIMEOUT. Flag: --hooks.timeout.
  # Reload: immediately.
  timeout: "1m"

# # Continuous backups, each of one cluster, from which lockstep restore can restore an earlier time.
# archives:
  # # Name of the archive in status and metrics.
  # # Give each archive its own.
  # # Allowed: letters, digits, dots, underscores and hyphens, at most 100 characters.
  # # Required. Variable: LOCKSTEP_ARCHIVES__<N>__NAME.
  # # Reload: immediately.
  # - name: vault
    # # Cluster whose records, committed offsets, configs, ACLs and quotas are archived.
    # # An archive does not follow a failover, so add another for the new source.
    # # Allowed: a name under clusters.
    # # Required. Variable: LOCKSTEP_ARCHIVES__<N>__SOURCE.
    # # Reload: immediately.
    # source: primary
    # # Bucket or directory that holds the archive; all nodes must reach it.
    # # Give each archive its own, and choose a new one if the source was rebuilt.
    # # Allowed: a directory, s3://bucket/prefix?region=eu-central-1 (&endpoint=https://host:port for providers other than Amazon), gs://bucket/prefix or azblob://container/prefix?storage_account=NAME.
    # # Required. Variable: LOCKSTEP_ARCHIVES__<N>__URL.
    # # Reload: immediately.
    # url: "s3://bucket/kafka"
    # # Private key that encrypts and opens the archive; required unless encryption is none.
    # # Keep a copy elsewhere; to rotate it, put the new key first in the file and keep the old ones below.
    # # Allowed: file:PATH or env:NAME, with a key from lockstep archive keygen.
    # # Default: empty. Variable: LOCKSTEP_ARCHIVES__<N>__KEY.
    # # Reload: immediately.
    # key: "file:vault.key"
    # # Public keys whose holders can also read what is written from then on.
    # # Add one for a recovery key that is not stored with Lockstep.
    # # Allowed: a list of age public keys, which start with age1pq1.
    # # Default: empty. Variable: LOCKSTEP_ARCHIVES__<N>__RECIPIENTS.
    # # Reload: immediately.
    # recipients: []
    # # Whether the archive's objects are encrypted with age, or not at all.
    # # Use none only if everyone who can read the store may read the records.
    # # Allowed: age, none.
    # # Default: age. Variable: LOCKSTEP_ARCHIVES__<N>__ENCRYPTION.
    # # Reload: immediately.
    # encryption: age
    # # Which topics of the source are archived.
    # topics:
      # # Topics to archive; internal ones must be named literally.
      # # Erased records stay in the archive until they expire, so set keep_for or leave such topics out.
      # # Allowed: a list of RE2 patterns, each for whole names.
      # # Required. Variable: LOCKSTEP_ARCHIVES__<N>__TOPICS__INCLUDE.
      # # Reload: immediately.
      # include: [".*"]
      # # Topics that are not archived although include matches them.
      # # List what you would never restore.
      # # Allowed: a list of RE2 patterns, each for whole names.
      # # Default: empty. Variable: LOCKSTEP_ARCHIVES__<N>__TOPICS__EXCLUDE.
      # # Reload: immediately.
      # exclude: []
    # # Which consumer groups are archived.
    # groups:
      # # Groups whose committed offsets are archived.
      # # Narrow it if a restore should bring back only some groups.
      # # Allowed: a list of RE2 patterns, each for whole names.
      # # Default: .*. Variable: LOCKSTEP_ARCHIVES__<N>__GROUPS__INCLUDE.
      # # Reload: immediately.
      # include: [".*"]
      # # Groups that are not archived although include matches them.
      # # Your list replaces the default one.
      # # Allowed: a list of RE2 patterns, each for whole names.
      # # Default: console-consumer-.*. Variable: LOCKSTEP_ARCHIVES__<N>__GROUPS__EXCLUDE.
      # # Reload: immediately.
      # exclude: ["console-consumer-.*"]
      # # Groups whose offsets are archived only after their output.
      # # List the applications that read from Kafka and write to it, so that a restore loses none of their output; Kafka Streams is detected.
      # # Allowed: a list of RE2 patterns, each for whole names.
      # # Default: empty. Variable: LOCKSTEP_ARCHIVES__<N>__GROUPS__PIPELINES.
      # # Reload: immediately.
      # pipelines: []
    # # Interval between commits, which are the times that can be restored.
    # # Lower it to lose less with the source, or raise it for fewer requests to the store.
    # # Allowed: a duration with its unit (ms, s, m, h, d), such as 2s or 1m30s, at least 100ms, at most 1h.
    # # Default: 10s. Variable: LOCKSTEP_ARCHIVES__<N>__EVERY.
    # # Reload: immediately.
    # every: "10s"
    # # How far back every time stays restorable, such as 30d; 0 is forever.
    # # Records that the source keeps for more than half of it are archived again each time that has passed, so give very large compacted topics an archive without expiry.
    # # Allowed: a duration with its unit (ms, s, m, h, d), such as 2s or 1m30s.
    # # Default: 0. Variable: LOCKSTEP_ARCHIVES__<N>__KEEP_FOR.
    # # Reload: immediately.
    # keep_for: "0"
    # # Whether a restore has all archived records, or only whole transactions and the offsets that they committed.
    # # Choose whole for exactly-once applications; it needs Kafka 4.0 with transaction.version=2, and READ on __consumer_offsets.
    # # Allowed: all, whole.
    # # Default: all. Variable: LOCKSTEP_ARCHIVES__<N>__TRANSACTIONS.
    # # Reload: immediately.
    # transactions: all
    # # How long a transaction may stay open before commits are incomplete; three intervals, and a minute, are always allowed.
    # # Set it above your longest transactions, such as Flink's checkpoint interval; a restore can then lack that much of their partitions and still succeed.
    # # Allowed: a duration with its unit (ms, s, m, h, d), such as 2s or 1m30s, at most 15m.
    # # Default: 0. Variable: LOCKSTEP_ARCHIVES__<N>__OPEN_TRANSACTIONS.
    # # Reload: immediately.
    # open_transactions: "0"

# Dated copies of committed offsets, topic configs, ACLs and quotas.
snapshots:
  # Where snapshots are stored; all nodes must reach it.
  # Set a bucket or a shared directory, since the default is lost with its machine.
  # Allowed: a directory, s3://bucket/prefix?region=eu-central-1 (&endpoint=https://host:port for providers other than Amazon), gs://bucket/prefix or azblob://container/prefix?storage_account=NAME; empty is the directory snapshots in node.data_dir.
  # Default: empty. Variable: LOCKSTEP_SNAPSHOTS__STORE. Flag: --snapshots.store.
  # Reload: immediately.
  store: ""
  # Interval between automatic snapshots, at least 1s; 0 disables them.
  # Set it so that you can restore committed offsets after a wrong reset.
  # Allowed: a duration with its unit (ms, s, m, h, d), such as 2s or 1m30s, at most 744h.
  # Default: 0. Variable: LOCKSTEP_SNAPSHOTS__EVERY. Flag: --snapshots.every.
  # Reload: immediately.
  every: "0"
  # Clusters of which the service takes automatic snapshots.
  # Narrow it if some clusters need none.
  # Allowed: a list of names of clusters; empty is all.
  # Default: empty. Variable: LOCKSTEP_SNAPSHOTS__CLUSTERS. Flag: --snapshots.clusters.
  # Reload: immediately.
  clusters: []
  # Number of newest snapshots of each cluster that are retained, whatever their age.
  # The service deletes those beyond both keep_last and keep_for, manual ones included.
  # Allowed: a whole number, at least 1, at most 2147483647.
  # Default: 10 snapshots. Variable: LOCKSTEP_SNAPSHOTS__KEEP_LAST. Flag: --snapshots.keep_last.
  # Reload: immediately.
  keep_last: 10
  # Age up to which snapshots are retained, whatever their number.
  # Raise it to be able to go back further.
  # Allowed: a duration with its unit (ms, s, m, h, d), such as 2s or 1m30s.
  # Default: 720h. Variable: LOCKSTEP_SNAPSHOTS__KEEP_FOR. Flag: --snapshots.keep_for.
  # Reload: immediately.
  keep_for: "720h"
