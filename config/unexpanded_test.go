package config

import (
	"fmt"
	"strings"
	"testing"
)

const loginForm = "clusters: {primary: {brokers: ['a:1'], sasl: {mechanism: plain, username: $ConnectionString, password: %q}}}\n"

func TestSecret_LiteralThatLooksLikeAReference(t *testing.T) {
	t.Chdir(t.TempDir())
	writeFiles(t, ".", map[string]string{"keys/hunter2": "x"})
	for text, warns := range map[string]bool{
		"/etc/lockstep/hunter2.key": true, "/run/secrets/hunter2": true, "./hunter2": true, "~/hunter2": true, "hunter2.key": true, "keys/hunter2": true,
		`C:\keys\hunter2`: true, "$HUNTER2": true, "x-${HUNTER2}-y": true, "$(cat hunter2)": true, "%HUNTER2%": true, "{{ hunter2 }}": true,
		"ENV:HUNTER2": true, "File:/hunter2": true, " env:HUNTER2": true, `"file:/hunter2"`: true,
		"hunter2": false, "/9j4AAQ/SkZJRg+hunter2=": false, "pa$$word": false, "$ecret": false, "$2b$12$hunter2": false, "ann:hunter2": false,
		"Endpoint=sb://x.example/;SharedAccessKey=hunter2": false, "eyJh.eyJz.c2ln": false, "keys": false,
	} {
		c, err := Load(Source{Text: fmt.Appendf(nil, loginForm, text), ClustersOnly: true})
		if err != nil {
			t.Fatal(err)
		}
		got := fmt.Sprint(c.Warnings)
		if strings.Contains(got, "clusters.primary.sasl.password") != warns || !warns && got != "[]" || strings.Contains(strings.ToLower(got), "hunter2") {
			t.Errorf("%s: warnings %s", text, got)
		}
		if value, _ := c.Clusters["primary"].SASL.Password.Reveal(); value != text {
			t.Errorf("%s became %s", text, value)
		}
	}
}

func TestSecret_VariableThatHoldsAPath(t *testing.T) {
	t.Parallel()
	got := warningsOf(t, Source{Text: fmt.Appendf(nil, loginForm, "env:PASSWORD"), Env: []string{"PASSWORD=/run/secrets/hunter2"}, ClustersOnly: true})
	if !strings.Contains(got, "PASSWORD") || strings.Contains(got, "hunter2") {
		t.Error(got)
	}
}

func TestSecret_MaskKeyAndClusterSecretThatArePaths(t *testing.T) {
	t.Parallel()
	got := warningsOf(t, Source{Text: []byte(`
cluster: {listen: 'a:1', peers: ['n1=a:1', 'n2=b:1', 'n3=c:1'], secret: /var/lib/lockstep/keys/cluster.secret}
clusters: {prod: {brokers: ['a:2']}, staging: {brokers: ['b:2']}}
links:
  - {name: s, purpose: staging, source: prod, target: staging, topics: {include: [users]}, mask_key: /etc/lockstep/mask.key,
     rules: [{topics: [users], strict: true, mask: [{field: value.email, with: hash}]}]}`)})
	wantAll(t, got, "cluster.secret: looks like a path", "links[0].mask_key: looks like a path", "changes the masked values")
}

func TestUnexpanded_IsNamedInTheError(t *testing.T) {
	t.Parallel()
	for keys, want := range map[string]string{
		"tls: {ca_file: ~/ca.pem}":                                           "home",
		"tls: {ca_file: 'file:/ca.pem'}":                                     "starts with file:",
		"properties: 'env:CLIENT'":                                           "reference",
		"schema_registry: {url: '${REGISTRY}'}":                              "variable",
		"sasl: {mechanism: plain, username: a, password: 'file:$HOME/pass'}": "variable",
		"sasl: {mechanism: oauthbearer, token_url: 'env:URL'}":               "reference",
	} {
		_, err := Load(Source{Text: []byte("clusters: {primary: {brokers: ['a:1'], " + keys + "}}"), ClustersOnly: true})
		wantAll(t, fmt.Sprint(err), want)
	}
	_, err := Load(Source{Text: []byte(strings.Replace(archiveBase, "AGE-SECRET-KEY-1A", "vault.key", 1))})
	wantAll(t, fmt.Sprint(err), "looks like a path")
}

func TestUnexpanded_ThatFailsOnlyLaterIsAWarning(t *testing.T) {
	t.Parallel()
	for key, text := range map[string]string{
		"hooks.after_failover": archiveBase + "hooks: {after_failover: [~/move-dns], before_failover: [sh, -c, 'echo $X']}",
		"archives[0].url":      strings.Replace(archiveBase, "b/k", "b/${STAGE}", 1),
		"sasl.username":        strings.Replace(fmt.Sprintf(loginForm, "x"), "$ConnectionString", "'env:USER'", 1),
		"schema_registry.url":  "clusters: {primary: {brokers: ['a:1'], schema_registry: {url: 'https://r/$TENANT'}}}",
	} {
		if got := warningsOf(t, Source{Text: []byte(text), ClustersOnly: true}); !strings.Contains(got, key) || strings.Contains(got, "before_failover") {
			t.Errorf("%s: %s", key, got)
		}
	}
}
