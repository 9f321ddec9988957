package config

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestLoad_BrokersWithAListenerName(t *testing.T) {
	t.Parallel()
	const sasl = "sasl: {mechanism: plain, username: u, password: p}"
	for _, c := range []struct{ broker, keys, fault string }{
		{"PLAINTEXT://a:1", "", ""},
		{"INTERNAL://a:1", "", ""},
		{"SSL://a:1", "tls: {}", ""},
		{"SASL_SSL://a:1", "tls: {}, " + sasl, ""},
		{"SSL://a:1", "", "starts with SSL://, but the cluster has no tls"},
		{"kafka+ssl://a:1", "", "has no tls"},
		{"SASL_SSL://a:1", "", "has no tls and no sasl"},
		{"SASL_SSL://a:1", sasl, "has no tls"},
		{"sasl_plaintext://a:1", "", "has no sasl"},
		{"PLAINTEXT://a", "", "missing port"},
		{"PLAINTEXT://b:1", "", "are one cluster"},
	} {
		const text = "clusters: {a: {brokers: [%q], %s}, b: {brokers: ['b:1']}}\nlinks: [{name: dr, source: a, target: b, topics: {include: [x]}}]"
		for _, source := range []Source{
			{Text: fmt.Appendf(nil, text, c.broker, c.keys)},
			{Text: fmt.Appendf(nil, text, "x:1", c.keys), Env: []string{"LOCKSTEP_CLUSTERS__A__BROKERS=" + c.broker}},
		} {
			switch cfg, err := Load(source); {
			case (err == nil) != (c.fault == "") || !strings.Contains(fmt.Sprint(err), c.fault):
				t.Errorf("%s with {%s}: %v, want %q", c.broker, c.keys, err, c.fault)
			case err == nil && !slices.Equal(cfg.Clusters["a"].Brokers, []string{"a:1"}):
				t.Errorf("%s: the brokers are %q", c.broker, cfg.Clusters["a"].Brokers)
			}
		}
	}
}

// Java ignores the name, so such a file may work.
func TestLoad_JavaFilesOnlyWarnOfAListenerName(t *testing.T) {
	t.Parallel()
	for protocol, warnings := range map[string]int{"PLAINTEXT": 1, "SSL": 0} {
		client, clientErr := withProperties(t, "bootstrap.servers=SSL://a:1\nsecurity.protocol="+protocol, "")
		mm2, mm2Err := Load(Source{File: "mm2.properties", MM2: true,
			Text: []byte("clusters=a,b\na.bootstrap.servers=SSL://a:1\nb.bootstrap.servers=b:1\na->b.enabled=true\na.security.protocol=" + protocol)})
		if clientErr != nil || mm2Err != nil {
			t.Fatal(clientErr, mm2Err)
		}
		for _, cfg := range []*Config{client, mm2} {
			if got := fmt.Sprint(cfg.Warnings); strings.Count(got, "starts with SSL://, but the cluster has no tls") != warnings {
				t.Errorf("with %s the warnings are %s", protocol, got)
			}
		}
	}
}
