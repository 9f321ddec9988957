package mm2config

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"lockstep/internal/base/input"
)

// Fields of KafkaMirrorMaker2. Those for Kubernetes have no effect.
var (
	resourceFields = []string{"apiVersion", "kind", "metadata", "status"}
	deployFields   = strings.Fields(`replicas image resources livenessProbe readinessProbe jvmOptions jmxOptions logging clientRackInitImage rack
		metrics metricsConfig tracing template externalConfiguration affinity tolerations license`)
	connectorFields = []string{"tasksMax", "autoRestart", "version", "listOffsets", "alterOffsets"}

	connectorOfField = [][2]string{{"sourceConnector", sourceConnector}, {"checkpointConnector", checkpointConnector}, {"heartbeatConnector", heartbeatConnector}}
	keyOfPattern     = [][2]string{
		{"topicsPattern", "topics"}, {"topicsBlacklistPattern", "topics.exclude"}, {"topicsExcludePattern", "topics.exclude"},
		{"groupsPattern", "groups"}, {"groupsBlacklistPattern", "groups.exclude"}, {"groupsExcludePattern", "groups.exclude"},
	}
	// misplaced says where a field of a mirror belongs.
	misplaced = map[string]string{
		"config": "sourceConnector.config or checkpointConnector.config, or sourceConnector.tasksMax", "tasksMax": "sourceConnector.tasksMax",
		"topics": "topicsPattern", "groups": "groupsPattern",
	}
)

// section reads the fields of a section, and remembers which ones it may have.
type section struct {
	c     *converter
	n     *node
	known []string
}

func (c *converter) section(n *node) *section {
	if n != nil && !n.isMap {
		c.entry(n).refuse("is not a section")
		n = nil
	}
	c.checkTemplate(n)
	return &section{c: c, n: n}
}

func (s *section) field(name string) *node {
	s.known = append(s.known, name)
	return s.n.field(name)
}

func (s *section) entry(name string) *entry {
	n := s.field(name)
	e := s.c.entry(n)
	if n != nil && (n.isMap || n.isList) {
		e.refuse("is a section or a list, not a single value")
	}
	return e
}

func (s *section) list(name string) []*node {
	n := s.field(name)
	if n != nil && !n.isList {
		s.c.entry(n).refuse("is not a list")
		return nil
	}
	return n.items()
}

func (s *section) ignore(reason string, names ...string) {
	for _, name := range names {
		s.c.entry(s.field(name)).ignore("%s", reason)
	}
}

// require refuses the section if a field is absent, and reports whether it is there.
func (s *section) require(e *entry, name string) bool {
	if (e == nil || e.value == "") && s.n != nil {
		s.c.entry(s.n).refuse("has no %s", name)
	}
	return e != nil && e.value != ""
}

// end refuses the fields that were not read. Kubernetes would drop them silently.
func (s *section) end() {
	for _, n := range s.n.items() {
		if n.isRead || n.isNull { // YAML makes a field without a value of what follows a comma in an unquoted secret
			continue
		}
		e, right := s.c.entry(n), input.Nearest(n.key, s.known)
		if slices.Contains(s.known, "sourceConnector") {
			right = cmp.Or(misplaced[n.key], right)
		}
		if right == "" {
			e.refuse("is not a field here; the fields are %s", strings.Join(s.known, ", "))
		} else {
			e.refuse("is not a field here; did you mean %s?", right)
		}
	}
}

// specOf returns the spec of a resource.
func (c *converter) specOf(resource *node) *section {
	s := c.section(resource)
	s.ignore("it describes the resource to Kubernetes", resourceFields...)
	spec := c.section(s.field("spec"))
	if s.end(); spec.n == nil {
		c.entry(resource.field("kind")).refuse("has no spec")
	}
	return spec
}

// resourceCluster is a cluster of a resource.
type resourceCluster struct {
	alias  *entry
	config keys // for a client or a worker
}

const twoLayouts = "the resource mixes Strimzi's two layouts, and Lockstep prefers %s to this field: remove the layout that is not deployed"

// readResource reads a KafkaMirrorMaker2: with clusters and connectCluster, or with target and a source in each mirror.
func (c *converter) readResource(resource *node) {
	spec := c.specOf(resource)
	spec.ignore(forKubernetes, deployFields...)
	version := spec.entry("version")
	version.ignore("Lockstep runs no Kafka code")
	clusters := map[string]*resourceCluster{}
	for _, n := range spec.list("clusters") {
		if cluster := c.readCluster(n); cluster != nil {
			clusters[cluster.alias.value] = cluster
		}
	}
	connect, target := spec.entry("connectCluster"), c.readCluster(spec.field("target"))
	connect.ignore(forConnect)
	if target != nil {
		connect.warn(twoLayouts, "spec.target")
		c.entry(spec.n.field("clusters")).warn(twoLayouts, "spec.target and each mirror's source")
	}
	if spec.n != nil && !slices.ContainsFunc(spec.n.field("mirrors").items(), func(n *node) bool { return n.field("sourceConnector") != nil }) {
		c.idleSpec = spec.n.Place
	}
	for _, n := range spec.list("mirrors") {
		mirror := c.section(n)
		source, target := c.readCluster(mirror.field("source")), target
		source = cmp.Or(source, mirror.cluster("sourceCluster", clusters, source == nil))
		target = cmp.Or(target, mirror.cluster("targetCluster", clusters, target == nil))
		switch {
		case target == nil || connect == nil || connect.value == target.alias.value:
		case spec.n.field("target") != nil:
			connect.refuse("names another cluster than spec.target: the resource mixes Strimzi's two layouts, so remove one of them")
		default:
			connect.refuse("is not the target of %s; MirrorMaker 2 writes mirrors to the connectCluster, so both must be the same", n.path)
		}
		c.readMirror(mirror, source, target, version)
	}
	spec.end()
}

// cluster returns the cluster whose alias a field of a mirror has.
func (s *section) cluster(name string, clusters map[string]*resourceCluster, required bool) *resourceCluster {
	e := s.entry(name)
	if !required {
		e.warn(twoLayouts, strings.TrimSuffix(name, "Cluster"))
	}
	if !required || !s.require(e, name) {
		return nil
	}
	if e.mapTo("the link's " + strings.TrimSuffix(name, "Cluster")); clusters[e.value] == nil {
		e.refuse("is no alias of spec.clusters")
	}
	return clusters[e.value]
}

func (c *converter) readMirror(mirror *section, source, target *resourceCluster, version *entry) {
	patterns := keys{}
	for _, p := range keyOfPattern {
		if e := mirror.entry(p[0]); e != nil {
			patterns[p[1]] = e
		}
	}
	for _, field := range connectorOfField {
		n := mirror.field(field[0])
		if n == nil {
			continue
		}
		k, s := &connector{class: field[1], at: c.entry(n), config: keys{}, version: version}, c.section(n)
		own := s.connector(k)
		if s.end(); source == nil || target == nil {
			continue
		}
		for prefix, cluster := range map[string]*resourceCluster{"source.cluster.": source, "target.cluster.": target} {
			k.config[prefix+"alias"] = cluster.alias
			for name, e := range cluster.config {
				k.config[prefix+name] = e
			}
		}
		maps.Copy(k.config, own)
		maps.Copy(k.config, patterns)
		k.pair, k.worker = pair{source.alias.value, target.alias.value}, target.config
		if k.class == heartbeatConnector { // users turn it round by its config
			k.pair = pair{k.config["source.cluster.alias"].value, k.config["target.cluster.alias"].value}
		}
		c.addConnector(k)
	}
	mirror.end()
}

// connector reads the fields that all connectors have, and returns the connector's own keys.
func (s *section) connector(k *connector) keys {
	s.ignore(forTasks, connectorFields[0])
	s.ignore(forConnect, connectorFields[1:]...)
	for _, e := range []*entry{s.entry("pause"), s.entry("state")} {
		if e.ignore("the connector runs"); e != nil && slices.Contains([]string{"true", "paused", "stopped"}, strings.ToLower(e.value)) {
			k.stopped = e
		}
	}
	return s.c.config(s.field("config"), connectorScope)
}

// readConnectorResource reads a KafkaConnector.
func (c *converter) readConnectorResource(resource *node) {
	spec, state := c.specOf(resource), &connector{}
	class, config := spec.entry("class"), spec.connector(state)
	if spec.end(); spec.require(class, "class") {
		c.readConnector(class, config).stopped = state.stopped
	}
}

// readCluster returns a cluster with the keys that the operator gives its clients, or nil.
func (c *converter) readCluster(n *node) *resourceCluster {
	s := c.section(n)
	alias, brokers := s.entry("alias"), s.entry("bootstrapServers")
	s.ignore(forConnect, "statusStorageTopic")
	config, protocol := keys{"bootstrap.servers": brokers}, "PLAINTEXT"
	tls, login := s.field("tls"), s.field("authentication")
	if tls != nil {
		t := c.section(tls)
		protocol = "SSL"
		config.set("ssl.truststore.certificates", t.certificates("trustedCertificates"))
		t.end()
	}
	if login != nil && c.readLogin(c.section(login), config) {
		protocol = "SASL_" + protocol
	}
	if at := cmp.Or(tls, login); at != nil {
		config["security.protocol"] = c.add(at.Place, at.path, protocol)
	}
	maps.Copy(config, c.config(s.field("config"), clusterScope))
	for _, field := range keyOfWorkerField {
		config.set(field[1], c.entry(s.field(field[0])))
	}
	if s.end(); !s.require(alias, "alias") || !s.require(brokers, "bootstrapServers") {
		return nil
	}
	return &resourceCluster{alias, config}
}

func (k keys) set(name string, e *entry) {
	if e != nil {
		k[name] = e
	}
}

// kubernetesName matches the name of a Secret, or of a key in it.
var kubernetesName = regexp.MustCompile(`^\.?[\w-][\w.-]*$`)

// secret returns an entry whose value is the variable for a key of a Secret, which the field named key of n has.
func (c *converter) secret(n *node, key string) *entry {
	e := c.entry(n)
	if e == nil {
		return nil
	}
	name, file := n.field("secretName").text(), n.field(key).text()
	if !kubernetesName.MatchString(name) || !kubernetesName.MatchString(file) {
		e.refuse("needs secretName and %s, which name a Secret and a key in it", key)
	}
	e.value = c.secretVariable(name, file)
	return e
}

// certificates returns one entry for a list of certificates in Secrets; nil if it is empty.
func (s *section) certificates(name string) *entry {
	var variables []string
	items := s.list(name)
	if len(items) == 0 {
		s.c.entry(s.n.field(name)).ignore("without certificates, the system's CAs are trusted")
		return nil
	}
	e := s.c.entry(s.n.field(name))
	for _, item := range items {
		secret, files, pattern := item.field("secretName").text(), []string{item.field("certificate").text()}, item.field("pattern").text()
		if pattern != "" && kubernetesName.MatchString(secret) {
			files = s.c.secretFiles(e, secret, pattern)
		}
		for _, file := range files {
			if !kubernetesName.MatchString(secret) || !kubernetesName.MatchString(file) {
				e.refuse("each item needs secretName, and certificate or pattern")
			}
			variables = append(variables, s.c.secretVariable(secret, file))
		}
	}
	e.value = strings.Join(variables, "\n")
	return e
}

// secretFiles returns the keys of a Secret that match a pattern.
func (c *converter) secretFiles(e *entry, secret, pattern string) (files []string) {
	dir := c.secretDirectory(secret)
	found, _ := filepath.Glob(filepath.Join(dir, path.Base(pattern))) // a bad pattern matches nothing
	for _, file := range found {
		if name := filepath.Base(file); kubernetesName.MatchString(name) {
			files = append(files, name)
		}
	}
	if usual, _ := path.Match(pattern, "ca.crt"); len(files) == 0 && usual {
		e.warn("%s has no file that matches the pattern, so ca.crt is assumed", dir)
		return []string{"ca.crt"}
	} else if len(files) == 0 {
		e.refuse("%s has no file that matches the pattern: put the Secret's keys there, or name one with certificate", dir)
	}
	return files
}

// readLogin adds the keys for the field authentication, and reports whether it uses SASL.
func (c *converter) readLogin(s *section, config keys) (sasl bool) {
	defer s.end()
	kind := s.entry("type")
	if !s.require(kind, "type") {
		return false
	}
	switch kind.value {
	case "tls":
		pem := s.field("certificateAndKey")
		config.set("ssl.keystore.certificate.chain", c.secret(pem, "certificate"))
		config.set("ssl.keystore.key", c.secret(pem, "key"))
		s.require(config["ssl.keystore.key"], "certificateAndKey")
		kind.mapTo("the cluster's tls")
		return false
	case "custom":
		sasl := s.entry("sasl")
		maps.Copy(config, c.config(s.field("config"), clusterScope))
		kind.ignore("config has the login")
		sasl.mapTo("the cluster's sasl")
		return sasl != nil && strings.EqualFold(sasl.value, "true")
	case "plain", "scram-sha-256", "scram-sha-512":
		config.set("sasl.username", s.entry("username"))
		config.set("sasl.password", c.secret(s.field("passwordSecret"), "password"))
	case "oauth":
		kind.value = "oauthbearer"
		s.readOAuth(config)
	default:
		kind.refuse("is none of tls, plain, scram-sha-256, scram-sha-512, oauth and custom")
		for _, n := range s.n.items() {
			n.isRead = true
		}
	}
	config["sasl.mechanism"] = kind
	return true
}

// readOAuth adds the keys of a login with a client secret, an assertion or a token.
func (s *section) readOAuth(config keys) {
	c := s.c
	config.set("sasl.oauthbearer.token.endpoint.url", s.entry("tokenEndpointUri"))
	config.set("sasl.oauthbearer.client.id", s.entry("clientId"))
	config.set("sasl.oauthbearer.client.secret", c.secret(s.field("clientSecret"), "key"))
	config.set("sasl.oauthbearer.scope", s.entry("scope"))
	config.set("https.ca.pem", s.certificates("tlsTrustedCertificates"))
	s.ignore(forClient, strings.Fields(`connectTimeoutSeconds readTimeoutSeconds httpRetries httpRetryPauseMs maxTokenExpirySeconds
		accessTokenIsJwt enableMetrics includeAcceptHeader`)...)
	var options []string
	option := func(name string, e *entry) {
		if e.mapTo("the cluster's sasl"); e != nil {
			options = append(options, fmt.Sprintf(`%s="%s"`, name, strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(e.value)))
		}
	}
	option("oauth.audience", s.entry("audience"))
	option("oauth.access.token", c.secret(s.field("accessToken"), "key"))
	option("oauth.access.token.location", s.entry("accessTokenLocation"))
	option("oauth.client.assertion", c.secret(s.field("clientAssertion"), "key"))
	option("oauth.client.assertion.location", s.entry("clientAssertionLocation"))
	option("oauth.client.assertion.type", s.entry("clientAssertionType"))
	for _, n := range s.field("saslExtensions").items() {
		option("oauth.sasl.extension."+n.key, c.entry(n))
	}
	if len(options) > 0 {
		config["sasl.jaas.config"] = c.add(s.n.Place, s.n.path, "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required "+strings.Join(options, " "))
	}
	for _, name := range strings.Fields(`disableTlsHostnameVerification username passwordSecret refreshToken customOauthCallbackClass grantType`) {
		if e := c.entry(s.field(name)); e != nil && (e.value == "false" || e.value == "client_credentials") {
			e.ignore("it is the default")
		} else {
			e.refuse("Lockstep logs in by OAuth only with a client secret, an assertion or a token, and checks the token server's host name")
		}
	}
}
