package config

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"lockstep/internal/base/xslices"
)

const severalParts = `
clusters:
  primary: {brokers: [a:1]}
  backup: {brokers: [b:1]}
  test: {brokers: [c:1]}
links:
  - {name: staging, purpose: staging, source: primary, target: test, topics: {include: [users]}, unmasked: [users]}
  - {name: dr, source: primary, target: backup, topics: {include: [users, orders]}}
  - {name: back, reverse_of: dr, source: backup, target: primary, topics: {include: [users, orders]}}
archives:
  - {name: vault, source: primary, url: vault, encryption: none, topics: {include: [orders]}}
`

func loadEdited(old, with string, s Source) (*Config, error) {
	s.Text = []byte(strings.Replace(severalParts, old, with, 1))
	return Load(s)
}

func TestIsolate_KeepsWhatAnErrorDoesNotConcern(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ old, with, left string }{
		"an unknown key":               {"unmasked:", "unmaskd:", "dr back vault"},
		"an invalid pattern":           {"include: [users]", "include: ['(']", "dr back vault"},
		"no name":                      {"name: staging", "nme: staging", "dr back vault"},
		"a staging link's collision":   {"target: test", "target: backup", "dr back vault"},
		"a cluster's missing file":     {"[c:1]", "[c:1], tls: {ca_file: missing.pem}", "dr back vault"},
		"a cluster without brokers":    {"brokers: [c:1]", "broker: [c:1]", "dr back vault"},
		"an unused cluster":            {"links:", "  spare: {brokers: [d]}\nlinks:", "staging dr back vault"},
		"a forward link":               {"name: dr,", "name: dr, on_gap: halt,", "staging vault"},
		"a reverse link":               {"name: back,", "name: back, on_gap: halt,", "staging dr vault"},
		"an archive":                   {"url: vault", "url: vault, every: often", "staging dr back"},
		"one name twice":               {"name: staging", "name: dr", "vault"},
		"keys that begin a new link":   {"  - {name: dr", "  - {rules: [{topics: [users]}]}\n  - {name: dr", "dr back vault"},
		"a key that begins an archive": {"[orders]}}\n", "[orders]}}\n  - {key: env:KEY}\n", "staging dr back"},

		"rules in an archive":             {"url: vault", "url: vault, rules: [{topics: [users]}]", "dr back"},
		"rules in a standby":              {"name: back,", "name: back, rules: [{topics: [users], keep: 'true'}],", "dr vault"},
		"a mask in a cluster":             {"links:", "  spare: {brokers: [d:1], mask: [{field: value.email}]}\nlinks:", "dr back vault"},
		"a purpose in an archive":         {"archives:\n  - {", "  - {name: new, source: primary, target: test, topics: {include: [logs]}}\narchives:\n  - {purpose: staging, ", "dr back"},
		"an error in other staging rules": {"archives:", "  - {name: qa, purpose: staging, source: primary, target: test, topics: {include: [logs]}, rules: [{maks: []}]}\narchives:", "staging dr back vault"},

		"a section indented like a cluster": {"links:", "  tls: {insecure_skip_verify: true}\nlinks:", ""},
		"keys of a link at the top":         {"archives:", "rules: []\narchives:", ""},
		"a key of the node":                 {"links:", "log: {level: loud}\nlinks:", ""},
		"a cluster that everything needs":   {"[a:1]", "[a]", ""},
		"no YAML":                           {"links:", "links", ""},
	} {
		if _, err := loadEdited(c.old, c.with, Source{}); err == nil {
			t.Errorf("%s: valid without Isolate", name)
		}
		cfg, err := loadEdited(c.old, c.with, Source{Isolate: true})
		left := ""
		if err == nil {
			left = strings.Join(slices.Concat(xslices.Map(cfg.Links, func(l Link) string { return l.Name }), xslices.Map(cfg.Archives, func(a Archive) string { return a.Name })), " ")
			err = cfg.Invalid.Err()
		}
		if left != c.left || err == nil {
			t.Errorf("%s: %q are left, want %q; %v", name, left, c.left, err)
		}
	}
}

func TestIsolate_DigestHasThePartAsWritten(t *testing.T) {
	t.Parallel()
	digestOf := func(old, with string, env ...string) map[string]string {
		cfg, err := loadEdited(old, with, Source{Isolate: true, Env: env})
		if err != nil {
			t.Fatal(err)
		}
		return cfg.Digest()
	}
	valid := digestOf("", "")

	// A version that accepts the text has the same digest.
	want := maps.Clone(valid)
	want["links[staging].target"] = digest("backup")
	if got := digestOf("target: test", "target: backup"); !maps.Equal(got, want) {
		t.Errorf("digest %v, want %v", got, want)
	}

	if misspelt := digestOf("unmasked:", "on_gaps: pause, unmasked:"); maps.Equal(misspelt, valid) {
		t.Error("a node with an unknown key agrees with one that runs the link")
	}
	const login = "[c:1], sasl: {mechanism: plain, username: u, password: 'env:PASSWORD'}"
	if maps.Equal(digestOf("[c:1]", login), digestOf("[c:1]", login, "PASSWORD=p")) {
		t.Error("a node without the password agrees with one that runs the link")
	}
}

// Either link may have the typo, and the wrong one could copy production to the test cluster in clear.
func TestIsolate_AStartRunsNeitherOfTwoLinksThatDisagree(t *testing.T) {
	t.Parallel()
	const unpaired = "  - {name: more, source: primary, target: test, topics: {include: [users]}}\narchives:"
	for name, c := range map[string]struct{ old, with, atStart, inCommands string }{
		"a standby that collides with a staging link": {"archives:", unpaired, "dr back", "dr back more"},
		"a link that its reverse link contradicts":    {"target: backup, topics: {include: [users, ", "target: test, topics: {include: [", "staging", "staging dr"},
		"a link that its reverse link confirms":       {"target: test", "target: backup", "dr back", "dr back"},
		"a reverse link with an unknown cluster":      {"source: backup", "source: bakup", "staging dr", "staging dr"},
	} {
		for client, want := range map[bool]string{false: c.atStart, true: c.inCommands} {
			cfg, err := loadEdited(c.old, c.with, Source{Isolate: true, Client: client})
			if err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			if left := strings.Join(xslices.Map(cfg.Links, func(l Link) string { return l.Name }), " "); left != want {
				t.Errorf("%s, in a command %t: %q are left, want %q", name, client, left, want)
			}
		}
	}
}
