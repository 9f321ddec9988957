package properties

import (
	"cmp"
	"net/url"
	"slices"
	"strings"
)

const (
	oauthBearer = "oauthbearer"
	mskIAM      = "aws-msk-iam"
	gssapi      = "gssapi"

	kerberosModule  = "com.sun.security.auth.module.Krb5LoginModule"
	iamTokenHandler = "software.amazon.msk.auth.iam.IAMOAuthBearerLoginCallbackHandler"
	kafkaSecurity   = "org.apache.kafka.common.security."
)

var mechanisms = map[string]string{
	"PLAIN": "plain", "SCRAM-SHA-256": "scram-sha-256", "SCRAM-SHA-512": "scram-sha-512", "OAUTHBEARER": oauthBearer, "AWS_MSK_IAM": mskIAM, "GSSAPI": gssapi,
}

// knownClasses are the Java classes whose work Lockstep does itself.
var knownClasses = []string{
	kafkaSecurity + "plain.PlainLoginModule",
	kafkaSecurity + "scram.ScramLoginModule",
	kafkaSecurity + "oauthbearer.OAuthBearerLoginModule",
	kafkaSecurity + "oauthbearer.OAuthBearerLoginCallbackHandler",
	kafkaSecurity + "oauthbearer.secured.OAuthBearerLoginCallbackHandler",
	kafkaSecurity + "oauthbearer.DefaultJwtRetriever",
	kafkaSecurity + "oauthbearer.ClientCredentialsJwtRetriever",
	kafkaSecurity + "oauthbearer.FileJwtRetriever",
	"io.strimzi.kafka.oauth.client.JaasClientOauthLoginCallbackHandler",
	"software.amazon.msk.auth.iam.IAMLoginModule",
	"software.amazon.msk.auth.iam.IAMClientCallbackHandler",
	iamTokenHandler,
	jwtBearerRetriever,
	kerberosModule,
	kafkaSecurity + "kerberos.KerberosLogin",
	kafkaSecurity + "kerberos.KerberosClientCallbackHandler",
}

var classKeys = []string{
	"sasl.login.class", "sasl.login.callback.handler.class", "sasl.client.callback.handler.class", "sasl.oauthbearer.jwt.retriever.class",
}

// login says how one kind of mechanism is configured.
type login struct {
	secret  string   // the setting that makes sasl.jaas.config unnecessary
	keys    []rename // of the file; they win over options
	options []rename // of the login module
	ignored []string // options that change nothing about who logs in, or how safely
}

var passwordLogin = login{
	secret:  "sasl.password",
	keys:    []rename{{"sasl.username", "sasl.username"}, {"sasl.password", "sasl.password"}},
	options: []rename{{"username", "sasl.username"}, {"password", "sasl.password"}},
	ignored: []string{"serviceName"},
}

var iamLogin = login{
	options: []rename{
		{"awsProfileName", "sasl.profile"}, {"awsRoleArn", "sasl.role_arn"}, {"awsRoleSessionName", "sasl.role_session_name"},
		{"awsRoleExternalId", "sasl.external_id"}, {"awsStsRegion", "sasl.sts_region"},
	},
	ignored: []string{"awsDebugCreds", "awsMaxRetries", "awsMaxBackOffTimeMs", "awsAddDefaultProviders"},
}

var tokenLogin = login{
	secret: "sasl.client_secret",
	keys: []rename{
		{"sasl.oauthbearer.token.endpoint.url", "sasl.token_url"},
		{"sasl.oauthbearer.client.credentials.client.id", "sasl.client_id"},
		{"sasl.oauthbearer.client.credentials.client.secret", "sasl.client_secret"},
		{"sasl.oauthbearer.scope", "sasl.scopes"},
		{"sasl.oauthbearer.assertion.private.key.file", "sasl.assertion_key_file"},
		{"sasl.oauthbearer.assertion.private.key.passphrase", "sasl.assertion_key_password"},
		{"sasl.oauthbearer.assertion.claim.iss", "sasl.assertion_issuer"},
		{"sasl.oauthbearer.assertion.claim.sub", "sasl.assertion_subject"},
		{"sasl.oauthbearer.assertion.claim.aud", "sasl.assertion_audience"},
		{"sasl.oauthbearer.assertion.claim.exp.seconds", "sasl.assertion_lifetime"},
		{"sasl.oauthbearer.assertion.template.file", "sasl.assertion_template_file"},
		{"sasl.oauthbearer.assertion.file", "sasl.assertion" + InFile},
		// librdkafka
		{"sasl.oauthbearer.grant.type", "sasl.grant_type"},
		{"sasl.oauthbearer.assertion.private.key.pem", "sasl.assertion_key_pem"},
		{"sasl.oauthbearer.assertion.jwt.template.file", "sasl.assertion_template_file"},
		{"sasl.oauthbearer.client.id", "sasl.client_id"},
		{"sasl.oauthbearer.client.secret", "sasl.client_secret"},
		{"sasl.oauthbearer.extensions", "sasl.extensions"},
		{"https.ca.location", "sasl.token_ca_file"},
		{"https.ca.pem", "sasl.token_ca_pem"},
	},
	options: []rename{
		{"clientId", "sasl.client_id"}, {"clientSecret", "sasl.client_secret"}, {"scope", "sasl.scopes"},
		{"ssl.truststore.location", "sasl.token_ca_file"}, {"ssl.truststore.password", "sasl.token_ca_password"},
		{"ssl.truststore.certificates", "sasl.token_ca_pem"},
		{"ssl.keystore.location", "sasl.token_keystore_file"}, {"ssl.keystore.password", "sasl.token_keystore_password"},
		{"ssl.keystore.certificate.chain", "sasl.token_cert_pem"}, {"ssl.keystore.key", "sasl.token_key_pem"}, {"ssl.key.password", "sasl.token_key_password"},
		// Strimzi
		{"oauth.client.assertion", "sasl.assertion"}, {"oauth.client.assertion.location", "sasl.assertion" + InFile},
		{"oauth.token.endpoint.uri", "sasl.token_url"}, {"oauth.client.id", "sasl.client_id"}, {"oauth.client.secret", "sasl.client_secret"},
		{"oauth.scope", "sasl.scopes"}, {"oauth.audience", "sasl.audience"},
		{"oauth.access.token", "sasl.token"}, {"oauth.access.token.location", "sasl.token" + InFile},
		{"oauth.ssl.truststore.location", "sasl.token_ca_file"}, {"oauth.ssl.truststore.password", "sasl.token_ca_password"},
		{"oauth.ssl.truststore.certificates", "sasl.token_ca_pem"},
	},
	ignored: []string{
		"ssl.truststore.type", "ssl.keystore.type", "ssl.protocol", "oauth.ssl.truststore.type", "oauth.ssl.secure.random.implementation",
		"oauth.username.claim", "oauth.username.prefix", "oauth.fallback.username.claim", "oauth.fallback.username.prefix",
		"oauth.access.token.is.jwt", "oauth.max.token.expiry.seconds", "oauth.connect.timeout.seconds", "oauth.read.timeout.seconds",
		"oauth.http.retries", "oauth.http.retry.pause.millis", "oauth.enable.metrics", "oauth.include.accept.header", "oauth.config.id",
	},
}

// InFile ends the Key of a Setting whose Value is the path of the file that holds the secret.
const InFile = ":file"

// ignoredSASLKeys are starts of keys that tune the Java client or concern a broker. An assertion's algorithm follows from its
// key, and it always has nbf and jti.
var ignoredSASLKeys = []string{
	"sasl.kerberos.", "sasl.login.refresh.", "sasl.login.retry.", "sasl.login.connect.timeout.ms", "sasl.login.read.timeout.ms",
	"sasl.enabled.mechanisms", "sasl.mechanism", "sasl.server.", "sasl.jaas.config",
	"sasl.oauthbearer.method", "sasl.oauthbearer.header.urlencode", "sasl.oauthbearer.jwks.", "sasl.oauthbearer.expected.",
	"sasl.oauthbearer.clock.skew.seconds", "sasl.oauthbearer.scope.claim.name", "sasl.oauthbearer.sub.claim.name",
	"sasl.oauthbearer.jwt.validator.class",
	"sasl.oauthbearer.assertion.algorithm", "sasl.oauthbearer.assertion.claim.nbf.seconds", "sasl.oauthbearer.assertion.claim.jti.include",
}

func loginOf(mechanism string) *login {
	switch mechanism {
	case oauthBearer:
		return &tokenLogin
	case mskIAM:
		return &iamLogin
	case gssapi:
		return &kerberosLogin
	}
	return &passwordLogin
}

func (c *client) sasl(override string) {
	own, origin := c.mechanism(override != "")
	mechanism := cmp.Or(override, own)
	l := loginOf(mechanism)
	if mechanism == "" || origin.Line != 0 && (own == "" || loginOf(own) != l) {
		return // the file describes a login that is refused, or is not the one in use
	}
	for _, name := range classKeys {
		if e, ok := c.get(name, ""); ok && e.Value != "" && !slices.Contains(knownClasses, e.Value) {
			c.refuseClass(e, l, e.Value)
			return
		}
	}
	c.module(l)
	for _, r := range l.keys {
		if e, ok := c.get(r.name, r.key); ok {
			c.setLogin(e, r.key, e.Value)
		}
	}
	switch mechanism {
	case gssapi:
		c.needsKeytab(origin)
	case oauthBearer:
		c.chooseCredential()
	}
	c.refuseOthers("sasl.", func(name string) bool {
		return keyOf(passwordLogin.keys, name) != "" || keyOf(tokenLogin.keys, name) != "" || slices.Contains(classKeys, name) ||
			slices.ContainsFunc(ignoredSASLKeys, func(start string) bool { return strings.HasPrefix(name, start) })
	})
}

// mechanism returns the file's mechanism, "" if it is refused, and the entry that decides it, if there is one.
func (c *client) mechanism(overridden bool) (mechanism string, origin Entry) {
	const key = "sasl.mechanism"
	e, ok := c.get(key, key)
	if e.Line == 0 {
		e, ok = c.get("sasl.mechanisms", key) // librdkafka
	}
	if e.Line == 0 {
		if implied, found := c.impliedKerberos(overridden); found {
			c.set(implied, key, gssapi)
			return gssapi, implied
		}
	}
	if !ok {
		return "", e
	}
	mechanism = mechanisms[strings.ToUpper(e.Value)]
	handler, _ := c.file.Lookup("sasl.login.callback.handler.class")
	switch {
	case mechanism == "":
		c.refuse(e, key, "is none of PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, GSSAPI, OAUTHBEARER and AWS_MSK_IAM; a comment needs a line of its own, and a value no quotes")
	case mechanism == oauthBearer && handler.Value == iamTokenHandler:
		mechanism = mskIAM // MSK's IAM listener takes the same identity by either mechanism
	}
	c.set(e, key, mechanism)
	return mechanism, e
}

func (c *client) refuseClass(e Entry, l *login, class string) {
	c.refuse(e, l.secret, "names "+shownClass(class)+", and Lockstep cannot run Java classes: "+
		"remove it, and give the credentials in the cluster's sasl section")
}

// module translates sasl.jaas.config. As in Java, the mechanism decides what the options mean, and not the module's class.
func (c *client) module(l *login) {
	e, _ := c.file.Lookup("sasl.jaas.config")
	_, err := parseJAAS(e.Value)
	byOption := c.keepSecrets && err == nil // else a variable may expand to several options
	e, ok := c.expand(e, l.secret, byOption)
	if !ok || e.Value == "" {
		return
	}
	m, err := parseJAAS(e.Value)
	if err != nil {
		c.refuse(e, l.secret, err.Error())
		return
	}
	if !slices.Contains(knownClasses, strings.TrimPrefix(m.class, "kafkashaded.")) {
		c.refuseClass(e, l, m.class)
		return
	}
	if l == &kerberosLogin && m.class != kerberosModule {
		c.refuse(e, l.secret, "has no Krb5LoginModule, which GSSAPI needs: correct it or sasl.mechanism")
		return
	}
	var extensions []string
	for _, o := range m.options {
		if key := keyOf(l.options, o.Key); byOption && !IsSecret(key) {
			option, _ := c.expand(Entry{Key: e.Key, Value: o.Value, Line: e.Line}, key, false)
			o.Value = option.Value
		}
		extension, isExtension := cutAnyPrefix(o.Key, "extension_", "oauth.sasl.extension.")
		switch key := keyOf(l.options, o.Key); {
		case key != "":
			c.setLogin(e, key, o.Value)
		case isExtension && l == &tokenLogin:
			extensions = append(extensions, extension+"="+o.Value)
		case slices.Contains(l.ignored, o.Key), strings.HasPrefix(o.Key, "user_"): // a broker's list of PLAIN users
		case o.Key == "oauth.client.assertion.type" && o.Value == jwtAssertionType:
		case o.Key == "tokenauth" && strings.EqualFold(o.Value, "false"):
		case strings.HasSuffix(o.Key, "ssl.endpoint.identification.algorithm") && strings.EqualFold(o.Value, "https"):
		default:
			c.refuse(e, "", "has "+shownOption(o.Key)+", which Lockstep does not support with this sasl.mechanism")
		}
	}
	c.setList(e, "sasl.extensions", extensions)
}

// shownOption names an option only if it looks like one of a known login module: a stray quote makes options of a password's parts.
func shownOption(name string) string {
	_, known := cutAnyPrefix(name, "oauth.", "ssl.", "aws", "unsecured", "extension_", "tokenauth", "username", "password", "client", "scope",
		"keyTab", "keytab", "useKey", "useTicket", "storeKey", "principal")
	if known && kafkaKey.MatchString(strings.ReplaceAll(strings.ToLower(name), "_", "")) {
		return "the option " + name
	}
	return "an unknown option"
}

func cutAnyPrefix(text string, prefixes ...string) (rest string, found bool) {
	for _, p := range prefixes {
		if rest, found = strings.CutPrefix(text, p); found {
			break
		}
	}
	return rest, found
}

// setLogin is set for values that Lockstep writes in another form.
func (c *client) setLogin(e Entry, key, value string) {
	switch key {
	case "sasl.scopes", "sasl.extensions":
		c.setList(e, key, fields(value))
		return
	case keytabKey:
		value, _ = cutAnyPrefix(value, "file://", "file:", "FILE:")
	case "sasl.grant_type":
		value = strings.TrimPrefix(value, "urn:ietf:params:oauth:grant-type:")
	case "sasl.assertion_lifetime":
		if value != "" {
			value += "s"
		}
	case "sasl.token_url":
		if u, err := url.Parse(value); err == nil && u.Scheme == "file" {
			key, value = "sasl.token"+InFile, cmp.Or(u.Path, u.Opaque)
		}
	}
	c.set(e, key, value)
}
