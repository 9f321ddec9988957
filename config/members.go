package config

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"lockstep/internal/base/input"
	"lockstep/internal/base/xslices"
)

// Members is the cluster section: the Lockstep nodes that share the links. Without peers, the process is a single node.
type Members struct {
	Listen string      `yaml:"listen" json:"listen"` // host:port on which this node listens for the others
	Peers  []string    `yaml:"peers" json:"peers"`   // id=host:port of every process, this one included
	TLS    *MembersTLS `yaml:"tls,omitempty" json:"tls,omitempty"`
	Secret Secret      `yaml:"secret,omitempty" json:"secret,omitzero"` // see Secrets
}

// Unsecured reports whether there are peers, but neither cluster.secret nor cluster.tls.
func (m Members) Unsecured() bool { return len(m.Peers) > 0 && m.TLS == nil && !m.Secret.IsSet() }

// minClusterSecret is the least length of a cluster.secret, in bytes.
const minClusterSecret = 32

// Secrets reads cluster.secret, which holds one secret, or two during a rotation. Errors never contain them.
func (m Members) Secrets() ([]string, error) {
	place, data, err := m.Secret.read(input.MaxSecret)
	if err != nil {
		return nil, err
	}
	text, err := input.Text(data)
	if err != nil {
		return nil, fmt.Errorf("read secret: %s: %w", place, err)
	}
	secrets := strings.Fields(text)
	switch {
	case len(secrets) == 0:
		return nil, fmt.Errorf("%s is empty", place)
	case len(secrets) > 2:
		return nil, fmt.Errorf("%s has %d words or lines: it must hold one secret, or two during a rotation", place, len(secrets))
	case slices.ContainsFunc(secrets, func(s string) bool { return len(s) < minClusterSecret }):
		return nil, fmt.Errorf("%s has a secret of fewer than %d characters", place, minClusterSecret)
	}
	return secrets, nil
}

// MembersTLS configures mutual TLS between nodes. One CA signs the certificates, and each has its node's id as a DNS name.
type MembersTLS struct {
	CAFile   string `yaml:"ca_file" json:"ca_file"`
	CertFile string `yaml:"cert_file" json:"cert_file"`
	KeyFile  string `yaml:"key_file" json:"key_file"`
}

// Addresses returns the addresses of the peers by their ids. It assumes a configuration that Load has checked.
func (m Members) Addresses() map[string]string {
	out := make(map[string]string, len(m.Peers))
	for _, p := range m.Peers {
		id, address, _ := strings.Cut(p, "=")
		out[id] = address
	}
	return out
}

const clusterSecretAllowed = "env:NAME, file:PATH or the value: at least 32 random characters, such as the output of: openssl rand -hex 32"

func memberKeys() []Key {
	return []Key{
		{Path: "cluster", Reload: ReloadRestart, Type: TypeSection,
			Help: "The Lockstep nodes that share the links; omit it for a single node."},
		{Path: "cluster.listen", Type: TypeText, Default: "", check: checkListen, addresses: true,
			Allowed: "host:port such as 10.0.0.11:7481, or empty without peers",
			Help:    "Address on which this node listens for the other nodes.",
			Advice:  "Set it on each node, together with cluster.peers; any address but loopback needs cluster.secret or cluster.tls."},
		{Path: "cluster.peers", Type: TypeList, Default: "", check: checkPeer, addresses: true,
			Allowed: "a list of id=host:port such as n1=10.0.0.11:7481",
			Help:    "All nodes, including this one, with the addresses at which they reach each other.",
			Advice:  "List three to survive the loss of one, and give every node the same list."},
		{Path: "cluster.secret", Type: TypeSecret, Allowed: clusterSecretAllowed,
			Help:   "Shared secret that authenticates and encrypts connections between nodes.",
			Advice: "Set it or cluster.tls whenever there are peers; lockstep keygen creates one."},
		{Path: "cluster.tls", Type: TypeSection, Optional: true,
			Help:   "Secures connections between nodes with certificates.",
			Advice: "Use it in place of cluster.secret if you have a CA for them."},
		{Path: "cluster.tls.ca_file", Type: TypeText, Required: true, Example: "/etc/lockstep/ca.pem", Allowed: "a PEM file",
			Help:   "CA that signs the nodes' certificates.",
			Advice: "Use one that signs nothing else."},
		{Path: "cluster.tls.cert_file", Type: TypeText, Required: true, Example: "/etc/lockstep/n1.pem", Allowed: "a PEM file",
			Help:   "Certificate that this node presents to the others.",
			Advice: "It must have this node's node.id as a DNS name."},
		{Path: "cluster.tls.key_file", Type: TypeText, Required: true, Example: "/etc/lockstep/n1.key", Allowed: "a PEM file",
			Help:   "Private key of this node's certificate.",
			Advice: "To renew the certificate, replace both files."},
	}
}

// checkPeer checks one entry of cluster.peers.
func checkPeer(text string) string {
	id, address, ok := strings.Cut(text, "=")
	if !ok {
		return quote(text) + " is not id=host:port"
	}
	if wrong := checkName(id); wrong != "" {
		return wrong
	}
	return checkBroker(address)
}

// checkMembers checks the keys of the cluster section against each other.
func (l *loader) checkMembers() {
	c, at := l.config.Members, path{"cluster"}
	listen, peers := at.add("listen"), at.add("peers")
	if !l.ok(listen) || !l.ok(peers) || !l.ok(path{"node", "id"}) {
		return
	}
	fault := func(p path, what, allowed string) {
		l.fault(Fault{Place: l.place(p, l.whole()), What: what, Allowed: allowed}, p)
	}
	seen := make(map[string]bool)
	for _, p := range c.Peers {
		id, _, _ := strings.Cut(p, "=")
		if seen[id] {
			fault(peers, "has "+quote(id)+" twice", "each process once")
		}
		seen[id] = true
	}
	switch {
	case len(c.Peers) == 0 && c.Listen != "":
		fault(listen, "is given without peers", "cluster.peers with this process and the others, or neither")
	case len(c.Peers) == 0:
	case c.Listen == "":
		fault(listen, "is missing, although peers is set", "host:port")
	case !seen[l.config.Node.ID]:
		fault(peers, fmt.Sprintf("does not have %s, which is this process's node.id", quote(l.config.Node.ID)), "all processes, this one included")
	}
	l.checkMembersPort(c.Listen)
	if t := c.TLS; t != nil && !l.source.Client {
		l.checkTLS(at.add("tls"), TLS{CAFile: t.CAFile, CertFile: t.CertFile, KeyFile: t.KeyFile})
	}
	l.checkClusterSecret()
	l.checkPortSecured()
	l.checkTokensBesidePeers()
}

func (l *loader) checkClusterSecret() {
	c, at := l.config.Members, path{"cluster", "secret"}
	if !c.Secret.IsSet() {
		return
	}
	if c.TLS != nil {
		l.reject(at, "is given together with cluster.tls", "one of them")
	} else if _, err := c.Secrets(); err != nil && !l.source.Client {
		l.reject(at, err.Error(), clusterSecretAllowed)
	}
}

// checkPortSecured rejects a port for peers that any machine could use: it serves the API without tokens. A command that opens no
// port, such as a failover, still works.
func (l *loader) checkPortSecured() {
	c, at := l.config.Members, path{"cluster", "listen"}
	if l.source.Client || !c.Unsecured() || isLoopback(c.Listen) || !l.ok(at) || !l.ok(path{"cluster", "secret"}) || !l.ok(path{"cluster", "tls"}) {
		return
	}
	l.reject(at, quote(c.Listen)+" can be reached from other machines, so it needs cluster.secret or cluster.tls",
		"the same cluster.secret on every node, such as the output of: openssl rand -hex 32")
}

// checkTokensBesidePeers rejects tokens while the port for peers, which serves the API without them, is open to local users.
func (l *loader) checkTokensBesidePeers() {
	at := path{"api", "tokens"}
	switch running := l.source.Running; {
	case len(l.config.API.TokenList()) == 0 || !l.ok(path{"cluster", "secret"}) || !l.ok(path{"cluster", "tls"}):
	case l.config.Members.Unsecured():
		l.reject(at, "need cluster.secret or cluster.tls: without one, cluster.listen serves the API with no token", "")
	case running != nil && running.Members.Unsecured():
		l.reject(at, "need a restart: this node was started without cluster.secret or cluster.tls, so cluster.listen serves the API with no token", "")
	}
}

// checkMembersPort checks that cluster.listen has a fixed port that no other listener uses.
func (l *loader) checkMembersPort(listen string) {
	if listen == "" {
		return
	}
	at := path{"cluster", "listen"}
	if _, port, _ := splitAddress(listen); port == 0 {
		l.fault(Fault{Place: l.place(at, l.whole()), What: quote(listen) + " has port 0", Allowed: "the port that the other nodes connect to"}, at)
		return
	}
	for key, other := range map[string]string{"api.listen": l.config.API.Listen, "metrics.listen": l.config.Metrics.Listen} {
		if section, _, _ := strings.Cut(key, "."); other != "" && l.ok(path{section, "listen"}) && sameListener(listen, other) {
			l.fault(Fault{Place: l.place(at, l.whole()), What: quote(listen) + " takes the port of " + key, Allowed: "another port"}, at)
		}
	}
}

// Digest returns a hash of each setting that all nodes must agree on, keyed like Change.Key. It omits per-node settings,
// secrets and file paths. What is invalid counts as it is written.
func (c *Config) Digest() map[string]string {
	if written := c.Invalid.written; written != nil {
		out := written.Digest()
		maps.Copy(out, c.Invalid.marks)
		return out
	}
	blank := &Config{Clusters: make(map[string]Cluster, len(c.Clusters))}
	out := make(map[string]string)
	for name, k := range c.Clusters {
		empty := Cluster{Name: name}
		if k.TLS != nil {
			empty.TLS = &TLS{}
			out["clusters."+path{name}.String()+".tls"] = digest("on")
		}
		if k.SASL != nil {
			empty.SASL = &SASL{}
			out["clusters."+path{name}.String()+".sasl"] = digest("on")
		}
		if r := k.SchemaRegistry; r != nil {
			empty.SchemaRegistry = &SchemaRegistry{}
			if r.TLS != nil {
				empty.SchemaRegistry.TLS = &TLS{}
			}
			if r.OAuth != nil {
				empty.SchemaRegistry.OAuth = &OAuth{}
			}
		}
		blank.Clusters[name] = empty
	}
	for _, l := range c.Links {
		// Older versions lack these keys, and would see their defaults as a conflict during an upgrade.
		blank.Links = append(blank.Links, Link{Name: l.Name, Purpose: PurposeStandby, Merge: MergeAuto, Offsets: "map", Transactions: TransactionsAll, Markers: MarkersAllow,
			Verify: Verify{BytesPerSecond: defaultVerifyRate}, Schemas: Schemas{Interval: defaultSchemasInterval},
			Groups: Groups{Alarms: true, ConnectSinks: l.Groups.ConnectSinks, sinksByDefault: l.Groups.sinksByDefault}}) // both values of connect_sinks are defaults, so the leader's applies
		out["links["+l.Name+"]"] = digest("on")
	}
	for _, a := range c.Archives {
		empty := Archive{Name: a.Name, Transactions: TransactionsAll}
		if scheme, _, _ := strings.Cut(a.URL, "://"); !slices.Contains(bucketSchemes, scheme) {
			empty.URL = a.URL // nodes may mount a directory at different paths
		}
		blank.Archives = append(blank.Archives, empty)
	}
	for _, change := range Diff(blank, c) {
		if shared(change.Key) && change.New != strconv.Quote(Redacted) {
			out[change.Key] = digest(change.New)
		}
	}
	return out
}

// LinkFingerprints returns one hash of each link's part of the digest, by its name.
func (c *Config) LinkFingerprints() map[string]string {
	byLink := make(map[string]map[string]string)
	for key, value := range c.Digest() {
		if rest, ok := strings.CutPrefix(key, "links["); ok {
			name, _, _ := strings.Cut(rest, "]")
			xslices.PutIn(byLink, name, key, value)
		}
	}
	out := make(map[string]string, len(c.Links))
	for _, l := range c.Links {
		out[l.Name] = Fingerprint(byLink[l.Name])
	}
	return out
}

// shared reports whether a setting has to be the same in all processes.
func shared(key string) bool {
	if !strings.HasPrefix(key, "clusters.") && !strings.HasPrefix(key, "links[") && !strings.HasPrefix(key, "archives[") {
		return false
	}
	local := []string{"_file", ".rack", ".properties", ".sasl.principal", ".sasl.profile", ".sasl.role_session_name",
		".connect_group", ".connect_config_topic", ".connect_offsets_topic"} // older versions read the same MirrorMaker 2 file without these
	return !slices.ContainsFunc(local, func(end string) bool { return strings.HasSuffix(key, end) })
}

// digest returns a short hash, enough to detect different values.
func digest(value string) string {
	sum := sha256.Sum256([]byte(value))
	return hex.EncodeToString(sum[:6])
}

// Fingerprint is one hash of a digest, the same for the same settings.
func Fingerprint(digests map[string]string) string {
	sum := sha256.New()
	for _, k := range slices.Sorted(maps.Keys(digests)) {
		fmt.Fprintf(sum, "%s=%s\n", k, digests[k])
	}
	return hex.EncodeToString(sum.Sum(nil)[:6])
}
