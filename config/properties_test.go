package config

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
)

// withProperties loads a configuration whose cluster primary has a properties file with the text, and these further keys.
func withProperties(t *testing.T, text, keys string) (*Config, error) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "client.properties")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return Load(Source{File: "f", Env: []string{"PW=" + planted}, Text: fmt.Appendf(nil, `
clusters:
  primary: {properties: %q, %s}
  backup: {brokers: ["b:1"]}
links: [{name: dr, source: primary, target: backup, topics: {include: [x]}}]`, file, keys)})
}

const (
	someFile = "testdata/files/ca.pem"

	scramProperties = `bootstrap.servers=a:1,a:2
security.protocol=SASL_SSL
ssl.truststore.location=` + someFile + `
ssl.truststore.password=${env:PW}
ssl.endpoint.identification.algorithm=
sasl.mechanism=SCRAM-SHA-512
sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="u" password="env:literal";
`
	oauthProperties = `bootstrap.servers=a:1,a:2
security.protocol=SASL_PLAINTEXT
sasl.mechanism=OAUTHBEARER
sasl.oauthbearer.token.endpoint.url=https://login.example/token
sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required clientId=c clientSecret="${env:PW}" scope="a b" extension_x="1,2";
`
)

func TestProperties_KeysOfTheConfigurationWin(t *testing.T) {
	t.Parallel()
	stores := &TLS{TruststoreFile: someFile, TruststorePassword: literalSecret(planted), SkipHostnameVerification: true}
	scram := &SASL{Mechanism: "scram-sha-512", Username: "u", Password: literalSecret("env:literal")}
	for name, c := range map[string]struct {
		text, keys string
		want       Cluster
	}{
		"the file alone": {scramProperties, "", Cluster{TLS: stores, SASL: scram}},
		"single keys": {scramProperties, `brokers: ["z:1"], tls: {skip_hostname_verification: false}, sasl: {username: v}`, Cluster{
			Brokers: []string{"z:1"}, TLS: &TLS{TruststoreFile: someFile, TruststorePassword: literalSecret(planted)},
			SASL: &SASL{Mechanism: "scram-sha-512", Username: "v", Password: scram.Password}}},
		"ca_file for a trust store": {strings.ReplaceAll(scramProperties, "env:PW", "env:UNSET"), "tls: {ca_file: " + someFile + "}",
			Cluster{TLS: &TLS{CAFile: someFile, SkipHostnameVerification: true}, SASL: scram}},
		"a login for Kerberos": {"bootstrap.servers=a:1,a:2\nsecurity.protocol=SASL_SSL\nsasl.mechanism=GSSAPI\nsasl.jaas.config=com.sun.security.auth.module.Krb5LoginModule required;",
			"sasl: {mechanism: aws-msk-iam}", Cluster{TLS: &TLS{}, SASL: &SASL{Mechanism: "aws-msk-iam"}}},
		"a keytab for a ticket cache": {"bootstrap.servers=a:1,a:2\nsecurity.protocol=SASL_PLAINTEXT\n" +
			"sasl.jaas.config=com.sun.security.auth.module.Krb5LoginModule required useTicketCache=true serviceName=k;",
			"sasl: {principal: p, keytab_file: " + someFile + "}", Cluster{SASL: &SASL{Mechanism: "gssapi", Principal: "p", KeytabFile: someFile, ServiceName: "k"}}},
		"an assertion file": {oauthProperties + "\nsasl.oauthbearer.assertion.file=" + someFile, "", Cluster{SASL: &SASL{Mechanism: "oauthbearer",
			TokenURL: "https://login.example/token", ClientID: "c", Assertion: NewSecret("file:" + someFile), Scopes: []string{"a", "b"}, Extensions: []string{"x=1,2"}}}},
		"a key for a client secret": {oauthProperties, "sasl: {assertion_key_file: " + someFile + "}", Cluster{SASL: &SASL{Mechanism: "oauthbearer",
			TokenURL: "https://login.example/token", ClientID: "c", AssertionKeyFile: someFile, Scopes: []string{"a", "b"}, Extensions: []string{"x=1,2"}}}},
		"a token server": {oauthProperties, "", Cluster{SASL: &SASL{Mechanism: "oauthbearer", TokenURL: "https://login.example/token",
			ClientID: "c", ClientSecret: literalSecret(planted), Scopes: []string{"a", "b"}, Extensions: []string{"x=1,2"}}}},
		"a token for a token server": {oauthProperties, "sasl: {extensions: {logicalCluster: lkc-1, n: 2}, token: t}",
			Cluster{SASL: &SASL{Mechanism: "oauthbearer", Token: NewSecret("t"), Extensions: []string{"logicalCluster=lkc-1", "n=2"}}}},
		"a token file": {"bootstrap.servers=a:1,a:2\nsecurity.protocol=SASL_PLAINTEXT\nsasl.mechanism=OAUTHBEARER\nsasl.oauthbearer.token.endpoint.url=file:" + someFile, "",
			Cluster{SASL: &SASL{Mechanism: "oauthbearer", Token: NewSecret("file:" + someFile)}}},
	} {
		cfg, err := withProperties(t, c.text, c.keys)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		if c.want.Brokers == nil {
			c.want.Brokers = []string{"a:1", "a:2"}
		}
		got := cfg.Clusters["primary"]
		if diff := cmp.Diff([]any{c.want.Brokers, c.want.TLS, c.want.SASL}, []any{got.Brokers, got.TLS, got.SASL}, cmpopts.EquateEmpty()); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func TestProperties_FaultsNameFileAndLine(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ from, to, want string }{
		{"SCRAM-SHA-512", "GSSAPI", "client.properties:7: clusters.primary.properties: sasl.jaas.config has no Krb5LoginModule"},
		{"sasl.mechanism=", "#", "client.properties:2: clusters.primary.sasl.mechanism: is missing"},
		{"a:2", "a", `client.properties:1: clusters.primary.brokers[1]: "a" is not host:port`},
		{"a:2", "u:" + planted + "@a:2", "client.properties:1: clusters.primary.brokers: has user:password@"},
		{"ca.pem", "none.jks", `client.properties:3: clusters.primary.tls.truststore_file: "testdata/files/none.jks" cannot be read`},
		{`"env:literal"`, `"` + planted, "client.properties:7: clusters.primary.properties: sasl.jaas.config has a quote that is never closed"},
		{` password="env:literal"`, "\npassword=" + planted, "clusters.primary.sasl.password: is missing"},
		{"${env:PW}", `\u` + planted, `client.properties:4: clusters.primary.properties: has \u`},
		{scramProperties, "primary.bootstrap.servers=a:1", "has no bootstrap.servers"},
	} {
		_, err := withProperties(t, strings.Replace(scramProperties, c.from, c.to, 1), "")
		if err == nil || len(asErrors(t, err).Faults) != 1 || !strings.Contains(err.Error(), c.want) || leaks(err.Error()) {
			t.Errorf("%q for %q: %v\nwant one fault with %q", c.to, c.from, err, c.want)
		}
	}
}

// Every secret of the table is planted, so that a new one is covered too.
func TestSecrets_NotShownDiffedOrHashed(t *testing.T) {
	t.Parallel()
	with := func(value string) *Config {
		c := Cluster{Name: "a", TLS: &TLS{}, SASL: &SASL{}, SchemaRegistry: &SchemaRegistry{TLS: &TLS{}, OAuth: &OAuth{}}}
		for _, k := range Keys() {
			if p := splitPattern(k.Path); k.Type == TypeSecret && value != "" && p[0] == "clusters" {
				at := reflect.ValueOf(c)
				for _, key := range p[2:] {
					at = field(reflect.Indirect(at), key)
				}
				at.Set(reflect.ValueOf(NewSecret(value)))
			}
		}
		return &Config{Clusters: map[string]Cluster{"a": c}}
	}
	c := with(planted)
	var out bytes.Buffer
	if err := errors.Join(c.WriteYAML(&out), json.NewEncoder(&out).Encode(c)); err != nil {
		t.Fatal(err)
	}
	changes := Diff(with("other"), c)
	fmt.Fprintf(&out, "%v %v %+v %#v", changes, Diff(&Config{Clusters: map[string]Cluster{"a": {}}}, c), *c.Clusters["a"].TLS, *c.Clusters["a"].SASL)
	if leaks(out.String()) || len(changes) < 11 {
		t.Errorf("%d secrets changed, shown as:\n%s", len(changes), out.String())
	}
	if diff := cmp.Diff(with("").Digest(), c.Digest()); diff != "" {
		t.Errorf("secrets change the digest:\n%s", diff)
	}
}

// Nodes of the release and of this version must agree on a configuration that both can read.
func TestDigest_HasNoNewKeyForAnOldConfiguration(t *testing.T) {
	t.Parallel()
	var keys []string
	for key := range loadText(t, strings.Replace(membersBase, "sasl:", "tls: {}, sasl:", 1)).Digest() {
		if rest, ok := strings.CutPrefix(key, "clusters.primary."); ok {
			keys = append(keys, rest)
		}
	}
	slices.Sort(keys)
	if want := []string{"brokers", "client_id", "sasl", "sasl.mechanism", "sasl.username", "tls"}; !slices.Equal(keys, want) {
		t.Errorf("keys %q, want %q", keys, want)
	}
}

func TestProperties_WithoutJAAS(t *testing.T) {
	t.Parallel()
	const text = "bootstrap.servers=a:1\nsecurity.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-512\n"
	_, err := withProperties(t, text, "")
	if got := fmt.Sprint(err); !strings.Contains(got, "client.properties:3") || !strings.Contains(got, "sasl.jaas.config=") || strings.Contains(got, "\n") {
		t.Errorf("want one error that names the missing key, got %s", got)
	}
	if _, err := withProperties(t, text, "sasl: {username: u, password: env:PW}"); err != nil {
		t.Error(err)
	}
}
