package repotest

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"lockstep/config"
)

var (
	yamlBlock     = regexp.MustCompile("(?s)```yaml\n(.*?)```")
	exampleFile   = regexp.MustCompile(`/etc/lockstep/[\w./-]+`)
	serviceHeader = regexp.MustCompile(`(?m)^### (.*)\n`)
)

// Each service's example is an entry of clusters. The loader wants the files that it names, so the test creates them.
func TestPlatforms_ConfigurationsLoad(t *testing.T) {
	t.Parallel()
	page := read(t, repository(t), "docs/platforms.md")
	sections, loaded := serviceHeader.Split(page, -1)[1:], make(map[string]string)
	for i, header := range serviceHeader.FindAllStringSubmatch(page, -1) {
		for _, block := range yamlBlock.FindAllStringSubmatch(sections[i], -1) {
			dir := t.TempDir()
			entry := exampleFile.ReplaceAllStringFunc(block[1], func(name string) string {
				file := filepath.Join(dir, filepath.Base(name))
				if err := os.WriteFile(file, []byte("content\n"), 0o600); err != nil {
					t.Fatal(err)
				}
				return file
			})
			name, _, _ := strings.Cut(entry, ":")
			text := "clusters:\n  other: {brokers: [\"10.0.0.1:9092\"]}\n  " + strings.ReplaceAll(entry, "\n", "\n  ") +
				"\nlinks: [{name: dr, source: other, target: " + name + ", topics: {include: [orders]}}]\n"
			cfg, err := config.Load(config.Source{File: "lockstep.yaml", Text: []byte(text)})
			if err != nil {
				t.Errorf("%s: %v", header[1], err)
				continue
			}
			switch c := cfg.Clusters[name]; {
			case c.TLS == nil:
				t.Errorf("%s: the example has no TLS", header[1])
			case c.SASL != nil:
				loaded[header[1]] += strings.TrimSpace(c.SASL.Mechanism+" "+c.SASL.Username) + ";"
			case c.TLS.CertFile != "":
				loaded[header[1]] += "certificate;"
			}
		}
	}
	for service, want := range map[string]string{"Amazon MSK": "aws-msk-iam;", "Confluent Cloud": "plain API_KEY;oauthbearer;",
		"Aiven": "certificate;", "Event Hubs": "plain $ConnectionString;", "Strimzi": "certificate;"} {
		if loaded[service] != want {
			t.Errorf("%s logs in by %q, want %q", service, loaded[service], want)
		}
	}
}
