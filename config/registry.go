package config

import (
	"net/url"
	"reflect"
	"slices"
	"strings"
	"time"
)

// SchemaRegistry is a registry with Confluent's REST API.
type SchemaRegistry struct {
	URL      string `yaml:"url" json:"url"`
	Username string `yaml:"username,omitempty" json:"username,omitempty"`
	Password Secret `yaml:"password,omitempty" json:"password,omitzero"`
	Token    Secret `yaml:"token,omitempty" json:"token,omitzero"`
	TLS      *TLS   `yaml:"tls,omitempty" json:"tls,omitempty"` // nil trusts the system's authorities

	OAuth          *OAuth `yaml:"oauth,omitempty" json:"oauth,omitempty"` // nil requests no tokens
	LogicalCluster string `yaml:"logical_cluster,omitempty" json:"logical_cluster,omitempty"`
	IdentityPoolID string `yaml:"identity_pool_id,omitempty" json:"identity_pool_id,omitempty"`

	Proxy string `yaml:"proxy,omitempty" json:"proxy,omitempty"` // "" is ProxyAuto
}

// The values of SchemaRegistry.Proxy, which say when the proxy of the environment is used.
const (
	ProxyAuto   = "auto" // where no direct connection can be made, or the registry refuses it
	ProxyAlways = "always"
	ProxyNever  = "never"
)

// OAuth says how tokens are requested from a token server. Each field means the same as in SASL.
type OAuth struct {
	TokenURL        string   `yaml:"token_url,omitempty" json:"token_url,omitempty"`
	ClientID        string   `yaml:"client_id,omitempty" json:"client_id,omitempty"`
	ClientSecret    Secret   `yaml:"client_secret,omitempty" json:"client_secret,omitzero"`
	Scopes          []string `yaml:"scopes,omitempty" json:"scopes,omitempty"`
	Audience        string   `yaml:"audience,omitempty" json:"audience,omitempty"`
	TokenCAFile     string   `yaml:"token_ca_file,omitempty" json:"token_ca_file,omitempty"`
	TokenCAPassword Secret   `yaml:"token_ca_password,omitempty" json:"token_ca_password,omitzero"`
	TokenCAPEM      Secret   `yaml:"token_ca_pem,omitempty" json:"token_ca_pem,omitzero"`

	// In place of ClientSecret: an assertion, or a key to sign one with.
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

	// A client certificate.
	TokenCertPEM          Secret `yaml:"token_cert_pem,omitempty" json:"token_cert_pem,omitzero"`
	TokenKeyPEM           Secret `yaml:"token_key_pem,omitempty" json:"token_key_pem,omitzero"`
	TokenKeystoreFile     string `yaml:"token_keystore_file,omitempty" json:"token_keystore_file,omitempty"`
	TokenKeystorePassword Secret `yaml:"token_keystore_password,omitempty" json:"token_keystore_password,omitzero"`
	TokenKeyPassword      Secret `yaml:"token_key_password,omitempty" json:"token_key_password,omitzero"`
}

// SASL returns the oauthbearer login that requests the same tokens.
func (o OAuth) SASL() SASL {
	sasl := SASL{Mechanism: MechanismOAuthBearer}
	for _, key := range tokenServerKeys {
		field(reflect.ValueOf(&sasl).Elem(), key).Set(field(reflect.ValueOf(o), key))
	}
	return sasl
}

// Schemas says whether and how a link copies schemas. Patterns are RE2 and match whole names on the source.
type Schemas struct {
	Sync     bool     `yaml:"sync" json:"sync"`
	Interval Duration `yaml:"interval" json:"interval"`
	Include  []string `yaml:"include" json:"include"` // subjects besides those that the link needs
	Exclude  []string `yaml:"exclude" json:"exclude"`
	// RewriteKeys and RewriteValues are the topics whose keys or values get the target's schema ids.
	RewriteKeys   []string `yaml:"rewrite_keys" json:"rewrite_keys"`
	RewriteValues []string `yaml:"rewrite_values" json:"rewrite_values"`
}

// Rewrites reports whether the link may change schema ids in any record.
func (s Schemas) Rewrites() bool { return len(s.RewriteKeys)+len(s.RewriteValues) > 0 }

// PatternName returns the name that the link's patterns are matched against: that of the source topic, or for a reverse link
// the topic's name on the forward link's source.
func (l Link) PatternName(topic string) string {
	name, _, _ := l.original(topic)
	return name
}

const (
	defaultSchemasInterval = Duration(time.Minute)
	// schemasTopic is where Confluent's registry, Karapace and Redpanda store their schemas by default.
	schemasTopic  = "_schemas"
	registryTLS   = "clusters.*.schema_registry.tls"
	registryOAuth = "clusters.*.schema_registry.oauth"
)

// repeatsBrokerKeys reports whether a path is in a section whose keys are documented once, for the brokers.
func repeatsBrokerKeys(path string) bool {
	return strings.HasPrefix(path, registryTLS) || strings.HasPrefix(path, registryOAuth)
}

func registryKeys() []Key {
	id := checkForm(`[!-~]+`, "an id in ASCII without spaces")
	keys := []Key{
		{Path: "clusters.*.schema_registry", Type: TypeSection, Optional: true,
			Help:   "The cluster's schema registry, which must have Confluent's REST API.",
			Advice: "Add it for schemas.sync, or for rules that read records with a schema."},
		{Path: "clusters.*.schema_registry.url", Type: TypeText, Required: true, Example: "https://registry.example:8081",
			Allowed: "an https or http URL", check: checkRegistryURL,
			Help:   "Base URL of the registry's REST API.",
			Advice: "For Apicurio, use the URL of its Confluent-compatible API."},
		{Path: "clusters.*.schema_registry.username", Type: TypeText, Allowed: "a user name",
			Help:   "User for HTTP basic authentication at the registry.",
			Advice: "Set it, with password, if the registry requires that login."},
		{Path: "clusters.*.schema_registry.password", Type: TypeSecret, Allowed: passwordAllowed,
			Help:   "Password for HTTP basic authentication at the registry.",
			Advice: "Set it together with username."},
		{Path: "clusters.*.schema_registry.token", Type: TypeSecret, Allowed: passwordAllowed,
			Help:   "Bearer token that is sent to the registry.",
			Advice: "Use it in place of username and password."},
		{Path: "clusters.*.schema_registry.logical_cluster", Type: TypeText, Allowed: "an id such as lsrc-abc123, or empty", check: id,
			Help:   "Id of the registry in Confluent Cloud, sent in the header target-sr-cluster.",
			Advice: "Set it for Confluent Cloud with oauth or token."},
		{Path: "clusters.*.schema_registry.identity_pool_id", Type: TypeText, Allowed: "an id such as pool-abc, or empty", check: id,
			Help:   "Identity pool in Confluent Cloud, sent in the header Confluent-Identity-Pool-Id.",
			Advice: "Set it for Confluent Cloud with oauth or token."},
		{Path: "clusters.*.schema_registry.proxy", Type: TypeText, Allowed: "auto, always, never, or empty for auto", check: checkProxyMode,
			Help:   "When the proxy in HTTPS_PROXY or HTTP_PROXY is used; auto uses it where no direct connection can be made, or the registry refuses it.",
			Advice: "Set always or never if only one way is permitted."},
	}
	reworded := strings.NewReplacer("brokers'", "registry's", "each broker's own", "that of url")
	for _, k := range tlsKeys() {
		k.Path, k.Help, k.Allowed = strings.Replace(k.Path, "clusters.*.tls", registryTLS, 1), reworded.Replace(k.Help), reworded.Replace(k.Allowed)
		if k.Path == registryTLS {
			k.Help = "Secures the connection to an https URL, with the keys of clusters.*.tls."
			k.Advice = "Add it if the registry has a private CA, or requires a client certificate."
		}
		keys = append(keys, k)
	}
	return append(keys, registryOAuthKeys()...)
}

func registryOAuthKeys() []Key {
	keys := []Key{{Path: registryOAuth, Type: TypeSection, Optional: true,
		Help:   "Requests and renews the registry's bearer tokens, with the keys that clusters.*.sasl has for token_url.",
		Advice: "Use it in place of token or username if the registry accepts OAuth."}}
	examples := map[string]string{"token_url": "https://login.example/token", "client_id": "lockstep", "client_secret": "env:CLIENT_SECRET"}
	reworded := strings.NewReplacer("For oauthbearer: t", "T", "For token_url: t", "T", "For token_url: a", "A", "the brokers require", "the registry requires")
	for _, k := range slices.Concat(saslKeys(), tokenCredentialKeys()) {
		if name := strings.TrimPrefix(k.Path, "clusters.*.sasl."); slices.Contains(tokenServerKeys, name) {
			k.Path, k.Help, k.Advice = registryOAuth+"."+name, reworded.Replace(k.Help), reworded.Replace(k.Advice)
			k.Example = examples[name]
			keys = append(keys, k)
		}
	}
	return keys
}

func schemasKeys() []Key {
	return []Key{
		{Path: "links[].schemas", Type: TypeSection,
			Help: "How schemas are copied from the source's registry to the target's."},
		{Path: "links[].schemas.sync", Type: TypeBool, Default: "false",
			Help:   "Copy subjects with their versions and configs to the target's registry.",
			Advice: "Turn it on if records refer to schemas and each cluster has its own schema_registry; exclude the topic _schemas then."},
		{Path: "links[].schemas.interval", Type: TypeSpan, Default: "1m", Min: int64(time.Second), Max: int64(24 * time.Hour),
			Help:   "Time between full comparisons of both registries; new schema ids are noticed within seconds anyway.",
			Advice: "Raise it if the comparisons load a large registry."},
		{Path: "links[].schemas.include", Type: TypeList, Allowed: patternsAllowed, check: checkPattern,
			Help:   "Subjects to copy besides those of the copied topics.",
			Advice: "On a staging link, list the subjects of record types that are too rare for a sample."},
		{Path: "links[].schemas.exclude", Type: TypeList, Allowed: patternsAllowed, check: checkPattern,
			Help:   "Subjects that are not copied, unless a copied schema refers to them.",
			Advice: "List those that the target does not need."},
		{Path: "links[].schemas.rewrite_keys", Type: TypeList, Allowed: patternsAllowed, check: checkPattern,
			Help:   "Topics whose record keys get the target's schema ids in place of the source's.",
			Advice: "Use it if the target's registry cannot import ids, and only for keys that have Confluent's framing."},
		{Path: "links[].schemas.rewrite_values", Type: TypeList, Allowed: patternsAllowed, check: checkPattern,
			Help:   "Topics whose record values get the target's schema ids in place of the source's.",
			Advice: "Use it if the target's registry cannot import ids, and only for values that have Confluent's framing."},
	}
}

// checkRegistryURL does not show the text, which may have a login in it.
func checkRegistryURL(text string) string {
	switch u, err := url.Parse(text); {
	case strings.ContainsAny(text, "@?#"):
		return "has a login or a query in it, and is not shown: give a login as username and password, or as token"
	case strings.Contains(text, ","):
		return "is a list: give one URL, such as that of a load balancer"
	case err != nil || u.Scheme != "https" && u.Scheme != "http" || u.Hostname() == "":
		return "is not the URL of a schema registry"
	}
	return ""
}

// checkProxyMode does not show the text, which may be a proxy's URL with a login in it.
func checkProxyMode(text string) string {
	if text != ProxyAuto && text != ProxyAlways && text != ProxyNever {
		return "says only when the proxy is used; its URL belongs in HTTPS_PROXY or HTTP_PROXY"
	}
	return ""
}

func (l *loader) checkRegistry(at path, r SchemaRegistry) {
	s := section{l, at, reflect.ValueOf(r)}
	s.atMostOne("username", "token", "oauth")
	if s.set("username") || s.set("password") {
		s.require("username", "password")
	}
	s.readable()
	if r.OAuth != nil {
		oauth := section{l, at.add("oauth"), reflect.ValueOf(*r.OAuth)}
		oauth.checkTokenRequest(r.OAuth.SASL())
		oauth.readable()
	}
	if r.TLS == nil {
		return
	}
	if strings.HasPrefix(strings.ToLower(r.URL), "http:") {
		s.fault("url", "starts with http:, although tls is set")
	}
	l.checkTLS(at.add("tls"), *r.TLS)
}

func (l *loader) checkSchemas(i int) {
	link, at := l.config.Links[i], path{"links", index(i), "schemas"}
	fault := func(key, what, allowed string) {
		if p := at.add(key); l.ok(p) {
			l.fault(Fault{Place: l.place(p, l.place(path{"links", index(i), "name"}, l.whole())), What: what, Allowed: allowed}, p)
		}
	}
	s := link.Schemas
	if forward, ok := l.config.Link(link.ReverseOf); ok && forward.Schemas.Rewrites() {
		if f := forward.Schemas; !s.Sync || !slices.Equal(s.RewriteKeys, f.RewriteKeys) || !slices.Equal(s.RewriteValues, f.RewriteValues) {
			fault("sync", "link "+forward.Name+" rewrites schema ids, so its reverse link must rewrite them back",
				"true, with the rewrite_keys and rewrite_values of link "+forward.Name)
		}
	}
	if !s.Sync {
		if s.Rewrites() {
			fault("sync", "is false, but ids can be rewritten only for schemas that are copied", "true, or no rewrite_keys and rewrite_values")
		}
		return
	}
	var urls []string
	for _, name := range []string{link.Source, link.Target} {
		if c, ok := l.config.Clusters[name]; ok && c.SchemaRegistry != nil {
			urls = append(urls, strings.TrimRight(c.SchemaRegistry.URL, "/"))
		} else if ok && l.ok(path{"clusters", name, "schema_registry"}) {
			fault("sync", "needs clusters."+name+".schema_registry", "a schema_registry on source and target")
		}
	}
	if len(urls) == 2 && urls[0] != "" && urls[0] == urls[1] {
		fault("sync", "source and target have the same registry, which needs no copy", "false, or two registries")
	}
	if selected, _ := link.Selects(schemasTopic); selected {
		fault("sync", "the link also copies the topic "+schemasTopic+", in which a registry stores its schemas", "true with "+schemasTopic+" in topics.exclude, or false")
	}
}
