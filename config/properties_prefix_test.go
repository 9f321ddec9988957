package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestProperties_WarnsOfPrefixedConnectionKeys(t *testing.T) {
	t.Parallel()
	const login = "security.protocol=SASL_SSL\nsasl.mechanism=PLAIN\nsasl.username=u\nsasl.password=" + planted + "\n"
	prefixed := func(prefix string) string {
		return prefix + strings.ReplaceAll(strings.TrimSpace(login), "\n", "\n"+prefix) + "\n"
	}
	for name, c := range map[string]struct{ text, keys, want string }{
		"consumer":              {prefixed("consumer."), "", "client.properties:2: clusters.primary.properties: ignored because of the prefix: consumer.security.protocol, consumer.sasl.mechanism"},
		"producer":              {prefixed("producer."), "", "producer.sasl.password"},
		"admin":                 {"admin.ssl.truststore.location=x", "", "admin.ssl.truststore.location"},
		"a connector":           {prefixed("consumer.override."), "", "consumer.override.sasl.mechanism"},
		"another protocol":      {"security.protocol=PLAINTEXT\nconsumer.security.protocol=SSL", "", "consumer.security.protocol"},
		"a worker repeats them": {login + prefixed("consumer.") + prefixed("producer."), "", ""},
		"the YAML has them":     {prefixed("consumer."), "tls: {}, sasl: {mechanism: plain, username: u, password: env:PW}", ""},
		"the default":           {"consumer.security.protocol=PLAINTEXT", "", ""},
		"no connection key":     {"consumer.max.poll.records=1\nconsumer.sasl." + planted + "/=x", "", ""},
	} {
		cfg, err := withProperties(t, "bootstrap.servers=a:1\n"+c.text, c.keys)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		if got := fmt.Sprint(cfg.Warnings); !strings.Contains(got, c.want) || c.want == "" && len(cfg.Warnings) > 0 || strings.Contains(got, planted) {
			t.Errorf("%s: the warnings are %s, want %q", name, got, c.want)
		}
	}
}
