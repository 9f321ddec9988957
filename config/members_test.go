package config

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
)

const membersBase = `
clusters:
  primary: {brokers: ["h:1"], sasl: {mechanism: plain, username: u, password: hunter2}}
  backup: {brokers: ["h:2"], rack: a}
links: [{name: dr, source: primary, target: backup, topics: {include: ["x"]}}]
`

// Processes that share the work compare their settings by these hashes.
func TestConfig_Digest(t *testing.T) {
	t.Parallel()
	base := loadText(t, membersBase).Digest()
	for name, c := range map[string]struct {
		from, to string
		keys     []string
	}{
		"the same":           {"", "", nil},
		"a node's own":       {"\nclusters:", "\nnode: {id: n7, data_dir: /x}\nlog: {level: debug}\nlimits: {buffer_bytes: 64MiB}\nclusters:", nil},
		"a rack":             {"rack: a", "rack: b", nil},
		"a secret":           {"hunter2", "hunter3", nil},
		"a takeover's names": {`["x"]}`, `["x"]}, mirrormaker: {connect_group: g, connect_config_topic: c, connect_offsets_topic: o}`, nil},
		"topics":             {`["x"]`, `["y"]`, []string{"links[dr].topics.include"}},
		"an address":         {`["h:1"]`, `["h:9"]`, []string{"clusters.primary.brokers"}},
		"a user":             {"username: u", "username: v", []string{"clusters.primary.sasl.username"}},
		"a default, written": {`{include: ["x"]}`, `{include: ["x"]}, on_gap: continue`, nil},
		"TLS":                {"rack: a", "rack: a, tls: {}", []string{"clusters.backup.tls"}},
		"another link":       {"links: [", `links: [{name: z, source: primary, target: backup, topics: {include: ["z"]}}, `, []string{"links[z]", "links[z].topics.include"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			got := loadText(t, strings.Replace(membersBase, c.from, c.to, 1)).Digest()
			var differ []string
			for k := range got {
				if got[k] != base[k] && (len(c.keys) == 0 || !strings.HasPrefix(k, "links[z].") || k == "links[z].topics.include") {
					differ = append(differ, k)
				}
			}
			slices.Sort(differ)
			if !slices.Equal(differ, c.keys) {
				t.Errorf("differ: %q, want %q", differ, c.keys)
			}
			if same := Fingerprint(got) == Fingerprint(base); same != (len(c.keys) == 0) {
				t.Errorf("fingerprints are the same: %v", same)
			}
		})
	}
	for k, v := range base {
		if strings.Contains(k, "password") || strings.Contains(v, "hunter") {
			t.Errorf("a secret is among the hashes: %s", k)
		}
	}
}

func TestMembers_Addresses(t *testing.T) {
	t.Parallel()
	c := loadText(t, "cluster: {listen: 'localhost:7', peers: ['n1=h:7', 'n2=g:8']}\n"+membersBase)
	if got := c.Members.Addresses(); len(got) != 2 || got["n1"] != "h:7" || got["n2"] != "g:8" {
		t.Errorf("addresses %v", got)
	}
}

const (
	securedPeers = "cluster: {listen: 'h:7', peers: ['n1=h:7'], secret: 'env:S'}\n"
	plainPeers   = "cluster: {listen: 'localhost:7', peers: ['n1=h:7']}\n"
	longSecret   = "hunter2-hunter2-hunter2-hunter2-"
)

func TestMembers_Secrets(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		longSecret: longSecret,
		"\ufeff" + longSecret + "a \r\n\r\n" + longSecret + "b\n": longSecret + "a," + longSecret + "b",
		" \n":                              "is empty",
		longSecret[1:]:                     "fewer than 32 characters",
		longSecret + "\nhunter2":           "fewer than 32 characters",
		"# the new one\n" + longSecret:     "has 5 words or lines",
		strings.Repeat(longSecret+"\n", 3): "has 3 words or lines",
	} {
		c, err := Load(Source{File: "f.yaml", Text: []byte(securedPeers + membersBase), Env: []string{"S=" + text}})
		if err != nil {
			if got := err.Error(); !strings.HasPrefix(got, "f.yaml:1: cluster.secret: ") || !strings.Contains(got, want) || strings.Contains(got, "hunter") {
				t.Errorf("%q: %v, want %q", text, err, want)
			}
			continue
		}
		if got, err := c.Members.Secrets(); strings.Join(got, ",") != want {
			t.Errorf("%q: got %q, %v, want %q", text, got, err, want)
		}
	}
}

func TestMembers_SecretIsNeitherComparedNorPrinted(t *testing.T) {
	t.Parallel()
	plain, c := loadText(t, plainPeers+membersBase), loadText(t, strings.Replace(securedPeers, "env:S", longSecret, 1)+membersBase)
	if Fingerprint(c.Digest()) != Fingerprint(plain.Digest()) {
		t.Error("cluster.secret changes the digest")
	}
	var out strings.Builder
	if err := errors.Join(c.WriteYAML(&out), json.NewEncoder(&out).Encode(c)); err != nil {
		t.Fatal(err)
	}
	if fmt.Fprintf(&out, "%+v %v", c, Diff(plain, c)); strings.Contains(out.String(), longSecret) || !strings.Contains(out.String(), "cluster.secret: ") {
		t.Error(out.String())
	}
}

func TestMembers_TokensNeedSecuredPeers(t *testing.T) {
	t.Parallel()
	const (
		tokens = "api: {tokens: [{name: a, role: admin, token: 0123456789abcdef}]}\n"
		tls    = "tls: {ca_file: members.go, cert_file: members.go, key_file: members.go}"
	)
	withTLS := strings.Replace(securedPeers, "secret: 'env:S'", tls, 1)
	for name, c := range map[string]struct{ running, text, want string }{
		"one node":         {text: tokens},
		"no tokens":        {text: plainPeers},
		"secret":           {text: securedPeers + tokens},
		"tls":              {text: withTLS + tokens},
		"both":             {text: strings.Replace(securedPeers, "secret:", tls+", secret:", 1), want: "f.yaml:1: cluster.secret: is given together with cluster.tls"},
		"neither":          {text: plainPeers + tokens, want: "f.yaml:2: api.tokens: need cluster.secret or cluster.tls"},
		"reload, secured":  {running: securedPeers, text: securedPeers + tokens},
		"reload, plain":    {running: plainPeers, text: securedPeers + tokens, want: "f.yaml:2: api.tokens: need a restart"},
		"reload, no peers": {running: plainPeers, text: tokens, want: "f.yaml:1: api.tokens: need a restart"},
	} {
		source := Source{File: "f.yaml", Text: []byte(c.running + membersBase), Env: []string{"S=" + longSecret}}
		var err error
		if c.running != "" {
			source.Running, err = Load(source)
			if err != nil {
				t.Fatal(err)
			}
		}
		source.Text = []byte(c.text + membersBase)
		if _, err = Load(source); (err == nil) != (c.want == "") || err != nil && !strings.HasPrefix(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", name, err, c.want)
		}
	}
}

func TestMembers_PortBeyondLoopbackNeedsASecretOrTLS(t *testing.T) {
	t.Parallel()
	const tls = ", tls: {ca_file: members.go, cert_file: members.go, key_file: members.go}"
	for _, c := range []struct {
		listen, more     string
		client, rejected bool
	}{
		{listen: "127.0.0.1:7"},
		{listen: "[::1]:7"},
		{listen: "localhost:7"},
		{listen: "0.0.0.0:7", rejected: true},
		{listen: "[::]:7", rejected: true},
		{listen: ":7", rejected: true},
		{listen: "10.0.0.11:7", rejected: true},
		{listen: "h:7", rejected: true},
		{listen: "h:7", more: ", secret: ''", rejected: true},
		{listen: "h:7", more: ", secret: " + longSecret},
		{listen: "h:7", more: tls},
		{listen: "0.0.0.0:7", client: true}, // such as a failover
	} {
		text := fmt.Sprintf("cluster: {listen: %q, peers: ['n1=h:7']%s}\n", c.listen, c.more)
		_, err := Load(Source{File: "f.yaml", Text: []byte(text + membersBase), Client: c.client, Isolate: true})
		if (err != nil) != c.rejected || err != nil && !strings.Contains(err.Error(), "cluster.secret") {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
