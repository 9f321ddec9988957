package config

import (
	"net"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"
)

// Cluster is a Kafka cluster. Name is its key in Config.Clusters.
type Cluster struct {
	Name     string   `yaml:"-" json:"-"`
	Brokers  []string `yaml:"brokers" json:"brokers"` // host:port
	ClientID string   `yaml:"client_id" json:"client_id"`
	Rack     string   `yaml:"rack" json:"rack"`                     // "" is none
	TLS      *TLS     `yaml:"tls,omitempty" json:"tls,omitempty"`   // nil is plain text
	SASL     *SASL    `yaml:"sasl,omitempty" json:"sasl,omitempty"` // nil is no authentication

	SchemaRegistry *SchemaRegistry `yaml:"schema_registry,omitempty" json:"schema_registry,omitempty"` // nil is none

	// SealByTransaction allows seals by transaction on a target that does not offer WriteTxnMarkers.
	SealByTransaction bool `yaml:"seal_by_transaction" json:"seal_by_transaction"`
	// NoMarkers is set by Config.ClusterOf for a link with markers: none. It overrides SealByTransaction.
	NoMarkers bool `yaml:"-" json:"-"`

	// Properties is a Java client.properties file. Load has copied its settings into the fields above.
	Properties string `yaml:"properties,omitempty" json:"properties,omitempty"`
	// PropertiesFiles are Properties and the files that its config providers read, or the further files that Source.MM2 needs.
	PropertiesFiles []string `yaml:"-" json:"-"`

	// DialArchive is set for an archive that this process serves as a read-only cluster. Brokers is then only a name.
	DialArchive func() (net.Conn, error) `yaml:"-" json:"-"`
}

// TLS encrypts the connections to a cluster. The zero value trusts the system's authorities and presents no
// certificate. Files can be replaced while lockstep runs, so their content is not kept here.
type TLS struct {
	CAFile             string `yaml:"ca_file" json:"ca_file"`
	CertFile           string `yaml:"cert_file" json:"cert_file"`
	KeyFile            string `yaml:"key_file" json:"key_file"`
	ServerName         string `yaml:"server_name" json:"server_name"`
	InsecureSkipVerify bool   `yaml:"insecure_skip_verify" json:"insecure_skip_verify"`

	CAPEM                    Secret `yaml:"ca_pem,omitempty" json:"ca_pem,omitzero"`
	CertPEM                  Secret `yaml:"cert_pem,omitempty" json:"cert_pem,omitzero"`
	KeyPEM                   Secret `yaml:"key_pem,omitempty" json:"key_pem,omitzero"`
	TruststoreFile           string `yaml:"truststore_file,omitempty" json:"truststore_file,omitempty"`
	TruststorePassword       Secret `yaml:"truststore_password,omitempty" json:"truststore_password,omitzero"`
	KeystoreFile             string `yaml:"keystore_file,omitempty" json:"keystore_file,omitempty"`
	KeystorePassword         Secret `yaml:"keystore_password,omitempty" json:"keystore_password,omitzero"`
	KeyPassword              Secret `yaml:"key_password,omitempty" json:"key_password,omitzero"`
	SkipHostnameVerification bool   `yaml:"skip_hostname_verification,omitempty" json:"skip_hostname_verification,omitempty"`
	MinVersion               string `yaml:"min_version,omitempty" json:"min_version,omitempty"` // 1.2, 1.3; "" is 1.2
}

// The SASL mechanisms that have no user name and password.
const (
	MechanismOAuthBearer = "oauthbearer"
	MechanismMSKIAM      = "aws-msk-iam"
	MechanismGSSAPI      = "gssapi"
)

// GrantJWTBearer is the SASL.GrantType with which the assertion is the grant, and not the client's credential.
const GrantJWTBearer = "jwt-bearer"

// SASL authenticates the connections to a cluster. Only the fields of its mechanism are set.
type SASL struct {
	Mechanism string `yaml:"mechanism" json:"mechanism"` // plain, scram-sha-256, scram-sha-512, oauthbearer, aws-msk-iam, gssapi
	Username  string `yaml:"username,omitempty" json:"username,omitempty"`
	Password  Secret `yaml:"password,omitempty" json:"password,omitzero"`

	// For oauthbearer: Token, or TokenURL with the fields below it.
	Extensions      []string `yaml:"extensions,omitempty" json:"extensions,omitempty"` // name=value
	Token           Secret   `yaml:"token,omitempty" json:"token,omitzero"`
	TokenURL        string   `yaml:"token_url,omitempty" json:"token_url,omitempty"`
	ClientID        string   `yaml:"client_id,omitempty" json:"client_id,omitempty"`
	ClientSecret    Secret   `yaml:"client_secret,omitempty" json:"client_secret,omitzero"`
	Scopes          []string `yaml:"scopes,omitempty" json:"scopes,omitempty"`
	Audience        string   `yaml:"audience,omitempty" json:"audience,omitempty"`
	TokenCAFile     string   `yaml:"token_ca_file,omitempty" json:"token_ca_file,omitempty"`
	TokenCAPassword Secret   `yaml:"token_ca_password,omitempty" json:"token_ca_password,omitzero"`
	TokenCAPEM      Secret   `yaml:"token_ca_pem,omitempty" json:"token_ca_pem,omitzero"`

	// For TokenURL, in place of ClientSecret: an assertion, or a key to sign one with.
	GrantType             string   `yaml:"grant_type,omitempty" json:"grant_type,omitempty"`
	Assertion             Secret   `yaml:"assertion,omitempty" json:"assertion,omitzero"`
	AssertionKeyFile      string   `yaml:"assertion_key_file,omitempty" json:"assertion_key_file,omitempty"`
	AssertionKeyPEM       Secret   `yaml:"assertion_key_pem,omitempty" json:"assertion_key_pem,omitzero"`
	AssertionKeyPassword  Secret   `yaml:"assertion_key_password,omitempty" json:"assertion_key_password,omitzero"`
	AssertionKeyID        string   `yaml:"assertion_key_id,omitempty" json:"assertion_key_id,omitempty"`
	AssertionIssuer       string   `yaml:"assertion_issuer,omitempty" json:"assertion_issuer,omitempty"`
	AssertionSubject      string   `yaml:"assertion_subject,omitempty" json:"assertion_subject,omitempty"`
	AssertionAudience     string   `yaml:"assertion_audience,omitempty" json:"assertion_audience,omitempty"`
	AssertionLifetime     Duration `yaml:"assertion_lifetime,omitempty" json:"assertion_lifetime,omitempty"`
	AssertionTemplateFile string   `yaml:"assertion_template_file,omitempty" json:"assertion_template_file,omitempty"`

	// For TokenURL: a client certificate.
	TokenCertPEM          Secret `yaml:"token_cert_pem,omitempty" json:"token_cert_pem,omitzero"`
	TokenKeyPEM           Secret `yaml:"token_key_pem,omitempty" json:"token_key_pem,omitzero"`
	TokenKeystoreFile     string `yaml:"token_keystore_file,omitempty" json:"token_keystore_file,omitempty"`
	TokenKeystorePassword Secret `yaml:"token_keystore_password,omitempty" json:"token_keystore_password,omitzero"`
	TokenKeyPassword      Secret `yaml:"token_key_password,omitempty" json:"token_key_password,omitzero"`

	// For gssapi.
	Principal    string `yaml:"principal,omitempty" json:"principal,omitempty"`
	KeytabFile   string `yaml:"keytab_file,omitempty" json:"keytab_file,omitempty"`
	ServiceName  string `yaml:"service_name,omitempty" json:"service_name,omitempty"`
	Krb5ConfFile string `yaml:"krb5_conf_file,omitempty" json:"krb5_conf_file,omitempty"`

	// For aws-msk-iam.
	Region          string `yaml:"region,omitempty" json:"region,omitempty"`
	Profile         string `yaml:"profile,omitempty" json:"profile,omitempty"`
	RoleARN         string `yaml:"role_arn,omitempty" json:"role_arn,omitempty"`
	RoleSessionName string `yaml:"role_session_name,omitempty" json:"role_session_name,omitempty"`
	ExternalID      string `yaml:"external_id,omitempty" json:"external_id,omitempty"`
	STSRegion       string `yaml:"sts_region,omitempty" json:"sts_region,omitempty"`
}

const (
	passwordAllowed = "env:NAME, file:PATH (read again for new connections), or the password itself"
	pemAllowed      = "env:NAME, file:PATH, or the PEM text itself"
	storeAllowed    = "a JKS, PKCS12 or PEM file, or empty"
)

// Keys that were added after the release have an empty default: Digest leaves such values out, so that it stays that of the release.
func clusterKeys() []Key {
	return append([]Key{
		{Path: "clusters", Reload: ReloadLive, Type: TypeMap, Required: true, Allowed: "a name for each Kafka cluster",
			Help: "The Kafka clusters, under names that links, archives and commands use."},
		{Path: "clusters.*", Reload: ReloadLink, Type: TypeSection, Example: "primary", Allowed: namesAllowed, check: checkName,
			Help: "One Kafka cluster, and how to log in to it."},
		{Path: "clusters.*.brokers", Type: TypeList, Required: true, Example: `["10.0.0.1:9092"]`, check: checkBroker, addresses: true,
			Allowed: "a list of host:port",
			Help:    "Bootstrap servers of the cluster, unless properties has them.",
			Advice:  "List several, so that Lockstep can connect while one is down."},
		{Path: "clusters.*.properties", Type: TypeText, Allowed: "a Java client.properties file, or empty",
			Help:   "A Kafka client's properties file that supplies brokers, tls and sasl, reloaded when it changes.",
			Advice: "Use it if you have a working file; keys given here override it."},
		{Path: "clusters.*.client_id", Type: TypeText, Default: "lockstep", check: checkPlain,
			Allowed: "text without spaces and control characters",
			Help:    "Prefix of the client ids that Lockstep sends to the brokers.",
			Advice:  "Change it to tell instances apart in the brokers' logs and quotas."},
		{Path: "clusters.*.rack", Type: TypeText, Default: "", check: checkPlain,
			Allowed: "a broker.rack of the cluster, or empty",
			Help:    "Rack of this node, sent with fetches so that the source can name a nearby replica.",
			Advice:  "Set it to avoid traffic between zones; the brokers need a replica.selector.class."},
		{Path: "clusters.*.seal_by_transaction", Type: TypeBool, Default: "false",
			Help:   "Seal by transaction although this target does not offer WriteTxnMarkers.",
			Advice: "Turn it on only if you know that the target's transactions fence producers; it may crash a Redpanda broker."},
	}, slices.Concat(tlsKeys(), saslKeys(), tokenCredentialKeys(), gssapiKeys(), registryKeys())...)
}

func tlsKeys() []Key {
	return []Key{
		{Path: "clusters.*.tls", Type: TypeSection, Optional: true,
			Help:   "Encrypts the connections to the brokers; \"tls: {}\" enables it with the system's CAs.",
			Advice: "Add it if the brokers' listener is SSL or SASL_SSL."},
		{Path: "clusters.*.tls.ca_file", Type: TypeText, Default: "", Allowed: "a PEM file, or empty for the system's authorities",
			Help:   "CAs that sign the brokers' certificates.",
			Advice: "Set it if they are signed by a private CA."},
		{Path: "clusters.*.tls.cert_file", Type: TypeText, Default: "", Allowed: "a PEM file, or empty",
			Help:   "Client certificate that Lockstep presents; needs key_file.",
			Advice: "Set it for a login by mutual TLS."},
		{Path: "clusters.*.tls.key_file", Type: TypeText, Default: "", Allowed: "a PEM file, or empty",
			Help:   "Private key of the client certificate.",
			Advice: "Set it together with cert_file or cert_pem."},
		{Path: "clusters.*.tls.ca_pem", Type: TypeSecret, Allowed: pemAllowed,
			Help:   "CAs that sign the brokers' certificates, as PEM text.",
			Advice: "Use it in place of ca_file if they come from a variable."},
		{Path: "clusters.*.tls.cert_pem", Type: TypeSecret, Allowed: pemAllowed,
			Help:   "Client certificate that Lockstep presents, as PEM text.",
			Advice: "Use it in place of cert_file if it comes from a variable."},
		{Path: "clusters.*.tls.key_pem", Type: TypeSecret, Allowed: pemAllowed,
			Help:   "Private key of the client certificate, as PEM text.",
			Advice: "Use it in place of key_file if it comes from a variable."},
		{Path: "clusters.*.tls.truststore_file", Type: TypeText, Allowed: storeAllowed,
			Help:   "Trust store with the CAs of the brokers' certificates; its content decides its type.",
			Advice: "Use it in place of ca_file if you have a Java client's store."},
		{Path: "clusters.*.tls.truststore_password", Type: TypeSecret, Allowed: passwordAllowed,
			Help:   "Password that opens truststore_file.",
			Advice: "Set it if the store has one; a JKS store can be read without it."},
		{Path: "clusters.*.tls.keystore_file", Type: TypeText, Allowed: storeAllowed,
			Help:   "Key store with the client certificate and its key; its content decides its type.",
			Advice: "Use it in place of cert_file and key_file if you have a Java client's store."},
		{Path: "clusters.*.tls.keystore_password", Type: TypeSecret, Allowed: passwordAllowed,
			Help:   "Password that opens keystore_file.",
			Advice: "Set it if the store has one."},
		{Path: "clusters.*.tls.key_password", Type: TypeSecret, Allowed: passwordAllowed,
			Help:   "Password that decrypts the client certificate's private key.",
			Advice: "Set it for an encrypted PEM key, or if a store's key has another password than keystore_password."},
		{Path: "clusters.*.tls.server_name", Type: TypeText, Default: "", check: checkHost,
			Allowed: "a host name, or empty for each broker's own",
			Help:    "Host name expected in the brokers' certificates.",
			Advice:  "Set it if you connect through an address that they do not name."},
		{Path: "clusters.*.tls.skip_hostname_verification", Type: TypeBool, Default: "false",
			Help:   "Accept any certificate of the trusted CAs, whatever host it names.",
			Advice: "Turn it on only if server_name cannot match; it equals Java's empty ssl.endpoint.identification.algorithm."},
		{Path: "clusters.*.tls.insecure_skip_verify", Type: TypeBool, Default: "false",
			Help:   "Accept any certificate, which allows interception.",
			Advice: "Turn it on only for a test."},
		{Path: "clusters.*.tls.min_version", Type: TypeText, Allowed: "1.2, 1.3, or empty for 1.2",
			check:  checkForm(`1\.[23]`, "a supported TLS version"),
			Help:   "Lowest TLS version that Lockstep accepts.",
			Advice: "Set 1.3 if your policy forbids 1.2."},
	}
}

func saslKeys() []Key {
	region := checkForm(`[a-z]+(-[a-z0-9]+)+`, "an AWS region")
	return []Key{
		{Path: "clusters.*.sasl", Type: TypeSection, Optional: true,
			Help:   "Logs in to the brokers with SASL; each mechanism takes only its own keys.",
			Advice: "Add it if the brokers' listener is SASL_SSL or SASL_PLAINTEXT."},
		{Path: "clusters.*.sasl.mechanism", Type: TypeEnum, Required: true, Example: "scram-sha-512",
			Values: []string{"plain", "scram-sha-256", "scram-sha-512", MechanismOAuthBearer, MechanismMSKIAM, MechanismGSSAPI},
			Help:   "SASL mechanism with which Lockstep logs in.",
			Advice: "Use one that the brokers' listener enables; plain and oauthbearer are unsafe without TLS."},
		{Path: "clusters.*.sasl.username", Type: TypeText, Example: "lockstep", Allowed: "a user name",
			Help:   "Kafka user that Lockstep logs in as.",
			Advice: "Required for plain and scram; lockstep validate prints the ACLs that it needs."},
		{Path: "clusters.*.sasl.password", Type: TypeSecret, Example: "env:KAFKA_PASSWORD", Allowed: passwordAllowed,
			Help:   "Password of that Kafka user, which is never printed.",
			Advice: "Required for plain and scram; with file:PATH you can rotate it without a restart."},

		{Path: "clusters.*.sasl.token", Type: TypeSecret, Allowed: "file:PATH (read again for each login), env:NAME, or the token itself",
			Help:   "For oauthbearer: an access token that another program renews.",
			Advice: "Use it in place of token_url if Lockstep should not request tokens itself."},
		{Path: "clusters.*.sasl.token_url", Type: TypeText, Allowed: "an https or http URL", check: checkTokenURL,
			Help:   "For oauthbearer: the endpoint from which Lockstep requests and renews tokens.",
			Advice: "Set it with client_id and a client secret, an assertion or a client certificate."},
		{Path: "clusters.*.sasl.client_id", Type: TypeText, Allowed: "an OAuth client id",
			Help:   "For token_url: the OAuth client that requests tokens.",
			Advice: "Required unless an assertion names the client."},
		{Path: "clusters.*.sasl.client_secret", Type: TypeSecret, Allowed: "env:NAME, file:PATH (read again for each token), or the secret itself",
			Help:   "For token_url: the secret of that OAuth client.",
			Advice: "Required unless there is an assertion or a client certificate."},
		{Path: "clusters.*.sasl.scopes", Type: TypeList, Allowed: "a list of scopes",
			Help:   "For token_url: the scopes to request with each token.",
			Advice: "Set them if the token server or the brokers require any."},
		{Path: "clusters.*.sasl.audience", Type: TypeText, Allowed: "an audience, or empty",
			Help:   "For token_url: the audience to request with each token.",
			Advice: "Set it if the token server requires that parameter."},
		{Path: "clusters.*.sasl.token_ca_file", Type: TypeText, Allowed: storeAllowed + " for the system's authorities",
			Help:   "CAs that sign the certificate of token_url.",
			Advice: "Set it if the token server has a private CA."},
		{Path: "clusters.*.sasl.token_ca_password", Type: TypeSecret, Allowed: passwordAllowed,
			Help:   "Password that opens token_ca_file.",
			Advice: "Set it if that file is a store with a password."},
		{Path: "clusters.*.sasl.token_ca_pem", Type: TypeSecret, Allowed: pemAllowed,
			Help:   "CAs that sign the certificate of token_url, as PEM text.",
			Advice: "Use it in place of token_ca_file if they come from a variable."},
		{Path: "clusters.*.sasl.extensions", Type: TypeList, pairs: true, check: checkExtension,
			Allowed: "a section such as {logicalCluster: lkc-1}, or a list of name=value",
			Help:    "For oauthbearer: SASL extensions sent to the brokers with the token.",
			Advice:  "Set those that the platform requires, such as Confluent Cloud's logicalCluster and identityPoolId."},

		{Path: "clusters.*.sasl.region", Type: TypeText, Allowed: "a region such as eu-west-1, or empty", check: region,
			Help:   "For aws-msk-iam: the AWS region of the cluster.",
			Advice: "Set it if neither the brokers' names nor the AWS SDK's configuration give it."},
		{Path: "clusters.*.sasl.profile", Type: TypeText, Allowed: "a profile of the AWS configuration files, or empty",
			Help:   "For aws-msk-iam: the profile that supplies credentials, in place of the AWS SDK's credential chain.",
			Advice: "Set it if the two clusters need different credentials."},
		{Path: "clusters.*.sasl.role_arn", Type: TypeText, Allowed: "arn:aws:iam::ACCOUNT:role/NAME, or empty",
			check:  checkForm(`arn:[a-z-]+:iam::[0-9]+:role/\S+`, "the ARN of a role"),
			Help:   "For aws-msk-iam: a role that Lockstep assumes with its AWS credentials.",
			Advice: "Set it if access is granted to a role, as for a cluster in another account."},
		{Path: "clusters.*.sasl.role_session_name", Type: TypeText, Allowed: "2 to 64 letters, digits and _+=,.@-, or empty for lockstep",
			check:  checkForm(`[\w+=,.@-]{2,64}`, "a session name"),
			Help:   "Session name for role_arn, or else for the role of the profile or web identity.",
			Advice: "Change it if the role's trust policy requires a name, or to tell instances apart."},
		{Path: "clusters.*.sasl.external_id", Type: TypeText, Allowed: "text without spaces, or empty", check: checkPlain,
			Help:   "External id that Lockstep sends when it assumes role_arn.",
			Advice: "Set it if the role's trust policy requires one."},
		{Path: "clusters.*.sasl.sts_region", Type: TypeText, Allowed: "a region, or empty for the cluster's", check: region,
			Help:   "Region of the STS endpoint at which role_arn is assumed.",
			Advice: "Set it if the endpoint in the cluster's region cannot be used."},
	}
}

func tokenCredentialKeys() []Key {
	return []Key{
		{Path: "clusters.*.sasl.grant_type", Type: TypeText, Allowed: "client_credentials, jwt-bearer, or empty for client_credentials",
			check:  checkForm("client_credentials|"+GrantJWTBearer, "a supported grant type"),
			Help:   "For token_url: the OAuth grant with which tokens are requested.",
			Advice: "Set jwt-bearer if the token server expects the assertion as the grant, not as the client's credential."},
		{Path: "clusters.*.sasl.assertion", Type: TypeSecret, Allowed: "file:PATH (read again for each token), env:NAME, or the JWT itself",
			Help:   "For token_url: a JWT that another program signs and renews.",
			Advice: "Use it in place of client_secret, for example with a Kubernetes service account token."},
		{Path: "clusters.*.sasl.assertion_key_file", Type: TypeText, Allowed: "a PEM file, or empty",
			Help:   "For token_url: an RSA or P-256 private key with which Lockstep signs assertions.",
			Advice: "Use it in place of client_secret if the token server has the public key."},
		{Path: "clusters.*.sasl.assertion_key_pem", Type: TypeSecret, Allowed: pemAllowed,
			Help:   "The private key that signs assertions, as PEM text.",
			Advice: "Use it in place of assertion_key_file if it comes from a variable."},
		{Path: "clusters.*.sasl.assertion_key_password", Type: TypeSecret, Allowed: passwordAllowed,
			Help:   "Password that decrypts the key that signs assertions.",
			Advice: "Set it if that key is encrypted."},
		{Path: "clusters.*.sasl.assertion_key_id", Type: TypeText, Allowed: "a key id, or empty",
			Help:   "The kid header of the assertions that Lockstep signs.",
			Advice: "Set it if the token server finds the public key by its id."},
		{Path: "clusters.*.sasl.assertion_issuer", Type: TypeText, Allowed: "an issuer, or empty",
			Help:   "The iss claim of the assertions that Lockstep signs.",
			Advice: "Set it if the token server expects another value than client_id."},
		{Path: "clusters.*.sasl.assertion_subject", Type: TypeText, Allowed: "a subject, or empty",
			Help:   "The sub claim of the assertions that Lockstep signs.",
			Advice: "Set it if the token server expects another value than client_id."},
		{Path: "clusters.*.sasl.assertion_audience", Type: TypeText, Allowed: "an audience, or empty",
			Help:   "The aud claim of the assertions that Lockstep signs.",
			Advice: "Set it if the token server expects another value than token_url."},
		{Path: "clusters.*.sasl.assertion_lifetime", Type: TypeSpan, Default: "0s", Max: int64(24 * time.Hour),
			Allowed: "a duration with its unit, at most 24h",
			Help:    "Time until an assertion that Lockstep signs expires; 0 is 5m.",
			Advice:  "Lower it if the token server accepts only shorter ones."},
		{Path: "clusters.*.sasl.assertion_template_file", Type: TypeText, Allowed: "a JSON file with the objects header and payload, or empty",
			Help:   "Further headers and claims for assertions, which override the other assertion keys.",
			Advice: "Use it for what has no key here, such as an x5t header."},

		{Path: "clusters.*.sasl.token_cert_pem", Type: TypeSecret, Allowed: pemAllowed,
			Help:   "Client certificate that Lockstep presents to token_url.",
			Advice: "Set it, with token_key_pem, if the token server authenticates clients by mutual TLS."},
		{Path: "clusters.*.sasl.token_key_pem", Type: TypeSecret, Allowed: pemAllowed,
			Help:   "Private key of the client certificate for token_url.",
			Advice: "Set it together with token_cert_pem."},
		{Path: "clusters.*.sasl.token_keystore_file", Type: TypeText, Allowed: storeAllowed,
			Help:   "Key store with the client certificate for token_url and its key.",
			Advice: "Use it in place of token_cert_pem and token_key_pem if you have a Java client's store."},
		{Path: "clusters.*.sasl.token_keystore_password", Type: TypeSecret, Allowed: passwordAllowed,
			Help:   "Password that opens token_keystore_file.",
			Advice: "Set it if the store has one."},
		{Path: "clusters.*.sasl.token_key_password", Type: TypeSecret, Allowed: passwordAllowed,
			Help:   "Password that decrypts the private key of the client certificate for token_url.",
			Advice: "Set it for an encrypted PEM key, or if the key has another password than its store."},
	}
}

func gssapiKeys() []Key {
	return []Key{
		{Path: "clusters.*.sasl.principal", Type: TypeText, Allowed: "NAME@REALM, NAME/HOST@REALM, or a name in the default realm",
			check:  checkForm(`[^\s@"]+(@[^\s@"]+)?`, "a Kerberos principal"),
			Help:   "For gssapi: the Kerberos principal that Lockstep logs in as.",
			Advice: "Required, with a key for it in keytab_file."},
		{Path: "clusters.*.sasl.keytab_file", Type: TypeText, Allowed: "a keytab, which ktutil or kadmin creates; not a ticket cache",
			Help:   "For gssapi: the keytab that holds the principal's keys.",
			Advice: "Required; to rotate the key, replace the file."},
		{Path: "clusters.*.sasl.service_name", Type: TypeText, Allowed: "the part before the slash in the brokers' principals, or empty for kafka",
			check:  checkForm(`[^\s/@"]+`, "a service name"),
			Help:   "For gssapi: the service name in the brokers' principals.",
			Advice: "Set it to the brokers' sasl.kerberos.service.name if that is not kafka."},
		{Path: "clusters.*.sasl.krb5_conf_file", Type: TypeText, Allowed: "a krb5.conf, or empty",
			Help:   "For gssapi: the Kerberos configuration, with realms and KDCs.",
			Advice: "Set it to use another file than KRB5_CONFIG names, or than /etc/krb5.conf."},
	}
}

// checkForm returns a check that the whole text matches a pattern.
func checkForm(pattern, what string) func(string) string {
	return func(text string) string {
		if !regexp.MustCompile(`^(?:` + pattern + `)$`).MatchString(text) {
			return quote(text) + " is not " + what
		}
		return ""
	}
}

// checkTokenURL does not show the text, which may have a login in it.
func checkTokenURL(text string) string {
	switch u, err := url.Parse(text); {
	case err != nil || u.Scheme != "https" && u.Scheme != "http" || u.Host == "":
		return "is not the URL of a token server"
	case u.User != nil || u.Query().Has("client_secret"):
		return "has a login in it, and is not shown: give that as client_id and client_secret"
	}
	return ""
}

// checkExtension follows RFC 7628, section 3.1.
func checkExtension(text string) string {
	if strings.HasPrefix(text, "auth=") {
		return "has the name auth, which is reserved for the token"
	}
	return checkForm(`[A-Za-z]+=[ -~]+`, "a name of letters with a value in ASCII")(text)
}
