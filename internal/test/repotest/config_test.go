package repotest

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.yaml.in/yaml/v3"

	"lockstep/config"
)

// configurationTable starts the generated part of the page. The text above it is written by hand.
const configurationTable = "\n## Keys\n\n"

func TestDocs_ConfigurationIsTheTable(t *testing.T) {
	t.Parallel()
	const page = "docs/configuration.md"
	got := read(t, repository(t), page)
	head, _, _ := strings.Cut(got, configurationTable)
	want := bytes.NewBufferString(head + configurationTable)
	if err := config.WriteMarkdown(want); err != nil {
		t.Fatal(err)
	}
	if os.Getenv("UPDATE_GOLDEN") != "" {
		if err := os.WriteFile(filepath.Join(root, page), want.Bytes(), 0o600); err != nil {
			t.Fatal(err)
		}
		return
	}
	if d := cmp.Diff(want.String(), got); d != "" {
		t.Errorf("%s (UPDATE_GOLDEN=1 regenerates it): -want +got\n%s", page, d)
	}
}

// The first thing that people copy has to work as it is.
func TestReadme_ConfigurationLoads(t *testing.T) {
	t.Parallel()
	blocks := yamlBlocks(read(t, repository(t), "README.md"))
	if len(blocks) != 1 {
		t.Fatalf("README.md has %d blocks of YAML, want one", len(blocks))
	}
	text := blocks[0].text
	if n := strings.Count(text, "\n"); n != 6 {
		t.Errorf("the smallest configuration has %d lines; it is called the six-line file", n)
	}
	if _, err := config.Load(config.Source{File: "lockstep.yaml", Text: []byte(text)}); err != nil {
		t.Error(err)
	}
}

func TestDocs_YAMLLoads(t *testing.T) {
	t.Parallel()
	repo, loaded := repository(t), 0
	for _, doc := range documents(t, repo) {
		if doc != "README.md" && !strings.HasPrefix(doc, "docs/") {
			continue
		}
		for _, b := range yamlBlocks(read(t, repo, doc)) {
			kind, err := checkYAML(t, b.text)
			if err != nil {
				t.Errorf("%s:%d: %v", doc, b.line, err)
			} else if kind == ownYAML {
				loaded++
			} else {
				t.Logf("%s:%d: %s", doc, b.line, kind)
			}
		}
	}
	if loaded < 20 {
		t.Errorf("only %d blocks were loaded: this test looks in the wrong places", loaded)
	}
}

func TestCheckYAML(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{ // a kind, or a part of the error
		"configs: {exclude: [a]}":                                  ownYAML,
		"limits: {bytes_per_second: 5MB}":                          ownYAML,
		"limits: {buffer_bytes: 1GiB}":                             ownYAML,
		"sasl: {mechanism: plain, username: a, password: 'env:P'}": ownYAML,
		"configs: {exlude: [a]}":                                   "exlude",
		"confgs: {exclude: [a]}":                                   "neither",
		"api: {listen: '0.0.0.0:7480'}":                            "needs api.tls",
		"corp: {brokers: ['a:1'], tls: {ca: a.pem}}":               "corp.tls.ca",
		"- {topics: [a], mask: [{field: key, with: blur}]}":        "blur",
		"links: [{name: dr, source: a, target: b}]":                "topics",
		"{clusters: {a: {brokers: ['a:1']}}, links: [{name: dr, source: a, target: b, topics: {include: [a]}}]}": `no cluster "b"`,
		"replicas: 3\napi: {}":                                  "Helm values",
		"replicas: 3\nreplikas: 3":                              "neither",
		"groups: [{name: a, rules: []}]":                        "Prometheus",
		"apiVersion: v1\nkind: Secret\n---\nlog: {levl: debug}": "levl",
		"apiVersion: v1\nkind: Secret":                          "Kubernetes",
		"apiVersion: v1\nkind: [Secret":                         "did not find expected",
		"# nothing":                                             "empty",
	} {
		got, err := checkYAML(t, text)
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, want) || err != nil && want == ownYAML {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}

// example is a fenced block without the indentation of its list item.
type example struct {
	line int
	text string
}

var yamlFence = regexp.MustCompile("(?ms)^( *)```ya?ml\\b[^\n]*\n(.*?)^ *```")

func yamlBlocks(page string) (out []example) {
	for _, m := range yamlFence.FindAllStringSubmatchIndex(page, -1) {
		var text strings.Builder
		for line := range strings.Lines(page[m[4]:m[5]]) {
			text.WriteString(strings.TrimPrefix(line, page[m[2]:m[3]]))
		}
		out = append(out, example{strings.Count(page[:m[0]], "\n") + 1, text.String()})
	}
	return out
}

const ownYAML = "Lockstep's YAML"

// checkYAML parses every document of a block, loads those that are not another program's, and says what the last one is.
func checkYAML(t *testing.T, text string) (kind string, _ error) {
	t.Helper()
	for decoder := yaml.NewDecoder(strings.NewReader(text)); ; {
		var document yaml.Node
		switch err := decoder.Decode(&document); {
		case errors.Is(err, io.EOF) && kind == "":
			return "", errors.New("the block is empty")
		case errors.Is(err, io.EOF):
			return kind, nil
		case err != nil:
			return "", err
		}
		if kind = foreignYAML(t, document.Content[0]); kind == "" {
			kind = ownYAML
			if err := loadExample(t, document.Content[0]); err != nil {
				return "", err
			}
		}
	}
}

// foreignYAML names the other program whose file this is, or returns "".
func foreignYAML(t *testing.T, n *yaml.Node) string {
	t.Helper()
	var chart struct{ Properties map[string]json.RawMessage }
	if err := json.Unmarshal([]byte(read(t, repository(t), "deploy/helm/values.schema.json")), &chart); err != nil {
		t.Fatal(err)
	}
	only := func(known ...string) bool {
		return len(keysOf(n)) > 0 && !slices.ContainsFunc(keysOf(n), func(key string) bool { return !slices.Contains(known, key) })
	}
	switch {
	case has(n, "apiVersion", "kind"):
		return "a Kubernetes object"
	case has(firstEntry(n), "name", "value"):
		return "the environment of a Kubernetes container"
	case only("global", "scrape_configs", "rule_files", "alerting"), has(firstEntry(n), "job_name"), has(firstEntry(valueOf(n, "groups")), "rules"):
		return "a file of Prometheus"
	case only("route", "receivers", "inhibit_rules"):
		return "a file of Alertmanager"
	case only(slices.Collect(maps.Keys(chart.Properties))...) && !only(keysBelow("")...):
		return "Helm values"
	}
	return ""
}

// The smallest sections, whose keys complete a fragment.
const (
	baseCluster = `{brokers: ["%[1]s.example:9092"], schema_registry: {url: "https://%[1]s.example"}}`
	baseLink    = `{name: dr, source: primary, target: backup, topics: {include: [".*"]}}`
	baseStaging = `{purpose: staging, mask_key: "env:MASK_KEY"}`
	baseRule    = `{topics: [users], strict: true}`
)

// loadExample loads a whole file, or a fragment at a place where its first key can stand. Some keys fit several.
func loadExample(t *testing.T, n *yaml.Node) error {
	t.Helper()
	env := provideSecrets(t, n)
	fits := func(n *yaml.Node, section string) bool {
		return len(keysOf(n)) > 0 && slices.Contains(keysBelow(section), keysOf(n)[0])
	}
	link := func(keys *yaml.Node) *yaml.Node {
		if has(keys, "rules") || has(keys, "unmasked") {
			keys = completed(t, keys, baseStaging)
		}
		return mapOf("links", listOf(completed(t, keys, baseLink)))
	}
	var files []*yaml.Node
	for _, place := range []struct {
		fits bool
		file func() *yaml.Node
	}{
		{fits(n, ""), func() *yaml.Node { return n }},
		{fits(n, "links[]."), func() *yaml.Node { return link(n) }},
		{fits(n, "links[].rules[]."), func() *yaml.Node { return link(mapOf("rules", listOf(completed(t, n, baseRule)))) }},
		{fits(n, "clusters.*."), func() *yaml.Node {
			return mapOf("clusters", mapOf("primary", completed(t, n, fmt.Sprintf(baseCluster, "primary"))))
		}},
		{len(keysOf(n)) > 0 && fits(n.Content[1], "clusters.*."), func() *yaml.Node { return mapOf("clusters", n) }},
		{has(firstEntry(n), "target"), func() *yaml.Node { return mapOf("links", n) }},
		{fits(firstEntry(n), "links[].rules[]."), func() *yaml.Node { return link(mapOf("rules", n)) }},
	} {
		if place.fits {
			files = append(files, place.file())
		}
	}
	if len(files) == 0 {
		return errors.New("it is neither a part of Lockstep's configuration, nor a file that foreignYAML recognises")
	}
	var errs []error
	for _, file := range files {
		text, err := yaml.Marshal(withClusters(t, file))
		if err != nil {
			t.Fatal(err)
		}
		_, err = config.Load(config.Source{File: "example.yaml", Text: text, Env: append(env, "MASK_KEY="+secretFor("MASK_KEY")),
			ClustersOnly: !has(file, "links") && !has(file, "archives")})
		if err == nil {
			return nil
		}
		errs = append(errs, fmt.Errorf("%w\n%s", err, text))
	}
	return errors.Join(errs...)
}

// withClusters gives a file without clusters those that it names.
func withClusters(t *testing.T, file *yaml.Node) *yaml.Node {
	t.Helper()
	names := []string{"primary", "backup"}
	eachScalar(file, "", func(key string, value *yaml.Node) {
		if key == "source" || key == "target" || key == "fence_as" {
			names = append(names, value.Value)
		}
	})
	var clusters []string
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		clusters = append(clusters, name+": "+fmt.Sprintf(baseCluster, name))
	}
	return completed(t, file, "clusters: {"+strings.Join(clusters, ", ")+"}")
}

// provideSecrets points the files that an example names at files of the test, and returns the variables that it names.
func provideSecrets(t *testing.T, n *yaml.Node) (env []string) {
	t.Helper()
	dir := t.TempDir()
	file := func(name, text string) string {
		name = filepath.Join(dir, url.PathEscape(name))
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return name
	}
	eachScalar(n, "", func(key string, value *yaml.Node) {
		switch kind, name, _ := strings.Cut(value.Value, ":"); {
		case key == "properties":
			value.Value = file(value.Value, fmt.Sprintf("bootstrap.servers=host-%d.example:9092\n", value.Line))
		case strings.HasSuffix(key, "_file"):
			value.Value = file(value.Value, secretFor(value.Value))
		case kind == "file" && !strings.HasPrefix(name, "//"):
			value.Value = "file:" + file(name, secretFor(name))
		case kind == "env":
			env = append(env, name+"="+secretFor(name))
		}
	})
	return env
}

// secretFor returns a text that differs for each name, and that the loader takes as a token, a cluster secret or an archive's key.
func secretFor(name string) string {
	return fmt.Sprintf("AGE-SECRET-KEY-%X", sha256.Sum256([]byte(name)))
}

// keysBelow returns the names of the keys directly below a prefix of config.Keys.
func keysBelow(prefix string) (names []string) {
	for _, k := range config.Keys() {
		if name, ok := strings.CutPrefix(k.Path, prefix); ok && !strings.ContainsAny(name, ".[") {
			names = append(names, name)
		}
	}
	return names
}

// completed returns a mapping with the keys of base that it lacks.
func completed(t *testing.T, n *yaml.Node, base string) *yaml.Node {
	t.Helper()
	var document yaml.Node
	if err := yaml.Unmarshal([]byte(base), &document); err != nil {
		t.Fatal(err)
	}
	out := &yaml.Node{Kind: yaml.MappingNode, Content: slices.Clone(n.Content)}
	for pair := range slices.Chunk(document.Content[0].Content, 2) {
		if !has(n, pair[0].Value) {
			out.Content = append(out.Content, pair...)
		}
	}
	return out
}

func mapOf(key string, value *yaml.Node) *yaml.Node {
	return &yaml.Node{Kind: yaml.MappingNode, Content: []*yaml.Node{{Kind: yaml.ScalarNode, Value: key}, value}}
}

func listOf(entry *yaml.Node) *yaml.Node {
	return &yaml.Node{Kind: yaml.SequenceNode, Content: []*yaml.Node{entry}}
}

// keysOf returns nothing unless n is a mapping. Like the functions below, it takes nil.
func keysOf(n *yaml.Node) (keys []string) {
	for i := 0; n != nil && n.Kind == yaml.MappingNode && i < len(n.Content); i += 2 {
		keys = append(keys, n.Content[i].Value)
	}
	return keys
}

func valueOf(n *yaml.Node, key string) *yaml.Node {
	if i := slices.Index(keysOf(n), key); i >= 0 {
		return n.Content[2*i+1]
	}
	return nil
}

func has(n *yaml.Node, keys ...string) bool {
	return !slices.ContainsFunc(keys, func(key string) bool { return valueOf(n, key) == nil })
}

func firstEntry(n *yaml.Node) *yaml.Node {
	if n == nil || n.Kind != yaml.SequenceNode || len(n.Content) == 0 {
		return nil
	}
	return n.Content[0]
}

// eachScalar visits every value with the nearest key above it.
func eachScalar(n *yaml.Node, key string, visit func(key string, value *yaml.Node)) {
	if n.Kind == yaml.ScalarNode {
		visit(key, n)
	}
	for i, c := range n.Content {
		if n.Kind != yaml.MappingNode {
			eachScalar(c, key, visit)
		} else if i%2 == 1 {
			eachScalar(c, n.Content[i-1].Value, visit)
		}
	}
}
