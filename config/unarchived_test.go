package config

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// withArchives returns a configuration whose links dr and back have the given keys under topics. Further entries of archives can be appended.
func withArchives(topics, more string, archives ...string) string {
	return "clusters: {a: {brokers: ['a:9092']}, reader: {brokers: ['a:9092']}, b: {brokers: ['b:9092']}, c: {brokers: ['c:9092']}}\nlinks:\n" +
		"- {name: dr, source: a, target: b, topics: {include: ['.*']" + topics + "}" + more + "}\n" +
		"- {name: back, reverse_of: dr, source: b, target: a, topics: {include: ['.*']}}\n" +
		"archives:\n- {" + strings.Join(archives, "}\n- {") + "}\n"
}

func clientConfig(t *testing.T, text string) *Config {
	t.Helper()
	c, err := Load(Source{Text: []byte(text), Client: true})
	if err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	return c
}

func everyTopic(string) bool { return true }

func TestUnarchived_LinesEndTheLack(t *testing.T) {
	t.Parallel()
	const (
		vault   = "name: vault, source: a, url: 's3://x/k', key: 'env:K', "
		ofB     = "name: vault-b, source: b, url: 's3://x/k-b', key: 'env:K', "
		all     = "topics: {include: ['.*']}"
		printed = "- {name: 'vault-b', source: 'b', url: 's3://x/k-b', key: 'env:K', "
	)
	every := []string{"clicks", "orders", "pii"}
	for name, c := range map[string]struct {
		topics, more   string // of link dr
		home           bool   // the reverse link fails over
		wave, archives []string
		lacking, lines []string
	}{
		"all keys": {archives: []string{vault + `recipients: [age1pq1x], topics: {include: ['.*'], exclude: ['pii|it''s']}, groups: {include: [g], exclude: [], pipelines: [p]}, ` +
			"every: 1m, keep_for: 30d, transactions: whole, open_transactions: 10m"}, lacking: every[:2],
			lines: []string{printed + `recipients: ['age1pq1x'], topics: {include: ['.*'], exclude: ['pii|it''s']}, groups: {include: ['g'], exclude: [], pipelines: ['p']}, ` +
				"every: 1m, keep_for: 720h, open_transactions: 10m, transactions: 'whole'}"}},
		"a wave":                     {archives: []string{vault + all}, wave: every[1:2], lacking: every[1:2], lines: []string{printed + "topics: {include: ['.*']}, every: 10s}"}},
		"a wave that had no archive": {archives: []string{vault + "topics: {include: [clicks]}"}, wave: every[1:2]},
		"both clusters have one":     {archives: []string{vault + all, ofB + all}},
		"only the target has one":    {archives: []string{ofB + all}},
		"another cluster has one":    {archives: []string{"name: v, source: c, url: v, encryption: none, " + all}},
		"the source under another name": {archives: []string{"name: v, source: reader, url: v/, encryption: none, " + all}, lacking: every,
			lines: []string{"- {name: 'v-b', source: 'b', url: 'v-b', encryption: 'none', topics: {include: ['.*']}, every: 10s}"}},
		"the target's has some": {archives: []string{vault + all, ofB + "topics: {include: [orders, pii]}"}, lacking: every[:1],
			lines: []string{"- {name: 'vault-b-2', source: 'b', url: 's3://x/k-b-2', key: 'env:K', topics: {include: ['.*']}, every: 10s}"}},
		"two archives": {archives: []string{vault + "topics: {include: [orders]}", "name: w, source: a, url: w, key: 'env:W', topics: {include: [pii]}"}, lacking: every[1:],
			lines: []string{printed + "topics: {include: ['orders']}, every: 10s}", "- {name: 'w-b', source: 'b', url: 'w-b', key: 'env:W', topics: {include: ['pii']}, every: 10s}"}},
		"a prefix": {topics: ", rename: 'a.{topic}'", more: ", groups: {rename: 'a.{group}'}", lacking: every[:2],
			archives: []string{vault + "topics: {include: ['^c.*$', 'orders|x'], exclude: [cc]}, groups: {pipelines: [p]}"},
			lines:    []string{printed + `topics: {include: ['a\.c.*', 'a\.(?:orders|x)'], exclude: ['a\.cc']}, groups: {pipelines: ['a\.p']}, every: 10s}`}},
		"the target's has the source's names": {topics: ", rename: 'a.{topic}'", archives: []string{vault + "topics: {include: [pii]}", "name: w, source: b, url: w, key: 'env:W', topics: {include: [pii]}"},
			lacking: every[2:], lines: []string{printed + `topics: {include: ['a\.pii']}, every: 10s}`}},
		"a rename that escapes the exclusion": {topics: ", renames: [{match: pii, to: people.v1}]", archives: []string{vault + "topics: {include: ['.*'], exclude: [pii]}"},
			lacking: every[:2], lines: []string{printed + "topics: {include: ['clicks', 'orders']}, every: 10s}"}},
		"home has its archive": {home: true, archives: []string{vault + all, ofB + all}},
		"home has lost it": {home: true, topics: ", rename: 'a.{topic}'", archives: []string{ofB + `topics: {include: ['a\.o.*']}`}, lacking: []string{"a.orders"},
			lines: []string{"- {name: 'vault-b-a', source: 'a', url: 's3://x/k-b-a', key: 'env:K', topics: {include: ['o.*']}, every: 10s}"}},
	} {
		text := withArchives(c.topics, c.more, c.archives...)
		cfg := clientConfig(t, text)
		link, topics := cfg.Links[0], slices.Clone(every)
		if c.home {
			for i := range topics {
				topics[i] = link.TargetTopic(topics[i])
			}
			link = cfg.Links[1]
		}
		moves := func(topic string) bool { return c.wave == nil || slices.Contains(c.wave, topic) }
		lacking, lines := cfg.Unarchived(link, topics, moves)
		if diff := cmp.Diff([][]string{c.lacking, c.lines}, [][]string{lacking, lines}); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
		if lacking, _ := clientConfig(t, text+strings.Join(lines, "\n")).Unarchived(link, topics, moves); lacking != nil {
			t.Errorf("%s: with the lines, %q still have no archive", name, lacking)
		}
	}
}

func TestUnarchived_URLIsBesideTheOldOne(t *testing.T) {
	t.Parallel()
	here, _ := filepath.Abs(".")
	for old, want := range map[string]string{
		"s3://x/k/?endpoint=http://m:9000/": "s3://x/k-b?endpoint=http://m:9000/",
		"gs://x":                            "gs://x/archive-b",
		"azblob://x/?domain=d":              "azblob://x/archive-b?domain=d",
		"s3://x/k#note":                     "s3://x/k-b#note",
		"file:///mnt/my vault/":             "/mnt/my vault-b",
		".":                                 here + "-b",
	} {
		text := withArchives("", "", "name: "+strings.Repeat("v", maxName)+", source: a, url: '"+old+"', encryption: none, topics: {include: ['.*']}")
		cfg := clientConfig(t, text)
		_, lines := cfg.Unarchived(cfg.Links[0], []string{"orders"}, everyTopic)
		if got := clientConfig(t, text+lines[0]).Archives[1].URL; got != want {
			t.Errorf("beside %s: %s, want %s", old, got, want)
		}
	}
}

func TestUnarchived_WithholdsSecrets(t *testing.T) {
	t.Parallel()
	for keys, says := range map[string]string{
		"url: v, key: AGE-SECRET-KEY-1HUSH":                              "# add the key",
		"url: v, key: 'file:AGE-SECRET-KEY-1HUSH'":                       "# add the key",
		"url: 's3://x/k?endpoint=http://u:HUSH@m', key: 'env:K'":         "# add a url of its own",
		"url: 's3://x/k?endpoint=http%3A%2F%2Fu%3AHUSH%40m', key: HUSH2": "# add a url of its own and the key",
		"url: 's3:/u:HUSH@x/k', encryption: none":                        "# add a url of its own",
	} {
		text := withArchives("", "", "name: v, source: a, topics: {include: ['.*']}, "+keys)
		cfg := clientConfig(t, text)
		_, lines := cfg.Unarchived(cfg.Links[0], []string{"orders"}, everyTopic)
		if strings.Contains(lines[0], "HUSH") || !strings.HasSuffix(lines[0], says) {
			t.Errorf("%s: %s", keys, lines[0])
		}
		if _, err := Load(Source{Text: []byte(text + lines[0]), Client: true}); err == nil {
			t.Errorf("%s is accepted unchanged", lines[0])
		}
	}
}

// The command that prints the line may run on another machine than the service.
func TestUnarchived_NamesTheKeyFileAsItWasWritten(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for name, content := range map[string]string{"vault.key": "AGE-SECRET-KEY-1A\n", "lockstep.yaml": withArchives("", "", "name: v, source: a, url: v, key: 'file:vault.key', topics: {include: ['.*']}")} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	cfg, err := Load(Source{File: filepath.Join(dir, "lockstep.yaml")})
	if err != nil {
		t.Fatal(err)
	}
	if _, lines := cfg.Unarchived(cfg.Links[0], []string{"orders"}, everyTopic); !strings.Contains(lines[0], "key: 'file:vault.key'") {
		t.Error(lines[0])
	}
}
