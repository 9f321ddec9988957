package config

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"lockstep/internal/base/input"
)

const (
	clusterLines = "clusters:\n  primary: {brokers: ['a:9092']}\n  backup: {brokers: ['b:9092']}\n"
	linkLines    = "links:\n  - name: dr\n    source: primary\n    target: backup\n    topics: {include: ['.*']}\n"
)

func asUTF16(ascii string) string {
	return "\xff\xfe" + strings.Join(strings.Split(ascii, ""), "\x00") + "\x00"
}

func shownYAML(t *testing.T, text string) string {
	t.Helper()
	c, err := Load(Source{File: "f", Text: []byte(text)})
	if err != nil {
		t.Fatalf("%q: %v", text, err)
	}
	var b strings.Builder
	if err := c.WriteYAML(&b); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

func TestLoad_SavedAndTypedFormsGiveTheCleanResult(t *testing.T) {
	t.Parallel()
	const clean = clusterLines + linkLines + "    acls: {sync: true}\n    start: 2026-01-31 08:00:00Z\n"
	windows := strings.ReplaceAll(clean, "\n", "\r\n")
	for _, text := range []string{"\ufeff" + windows, asUTF16(windows), asUTF16(clean)[2:], strings.Replace(clean, "true", "True", 1)} {
		if d := cmp.Diff(shownYAML(t, clean), shownYAML(t, text)); d != "" {
			t.Errorf("%q: %s", text, d)
		}
	}
}

func TestLoad_OneFaultNamesTheCause(t *testing.T) {
	t.Parallel()
	const clean = clusterLines + linkLines
	merges := "&a0 {id: n1}"
	for i := range 12 {
		merges += fmt.Sprintf(", &a%d {<<: [*a%d, *a%[2]d]}", i+1, i)
	}
	for text, want := range map[string]string{
		"# MirrorMaker 2\nclusters = a, b\na->b.enabled = true\n":  "f:1: this is a Java properties file",
		"bootstrap.servers=a:9092\nssl.key.password=x: y\n":        "bootstrap.servers is clusters.NAME.brokers",
		"node:\n\tid: n1\n" + clean:                                "f:2: not valid YAML: the line is indented with a tab",
		strings.Replace(clean, "    target", "\ttarget", 1):        "f:7: not valid YAML: the line is indented with a tab",
		strings.Replace(clean, `'.*'`, `"shop\..*"`, 1):            "f:8: not valid YAML: a backslash in double quotes starts an escape sequence: put the pattern or value in single quotes",
		"```yaml\n" + clean + "```\n":                              "Markdown code fence",
		strings.Replace(clean, "source: ", "source:\u00a0", 1):     "f:6: has the blank U+00A0",
		clean + "# f\xfcr das Lager\n":                             "f:9: is not UTF-8",
		clean + "    start: 2962-01-31T08:00:00Z\n":                "is more than a year ahead",
		"node:\n  <<: [" + merges + "]\n" + clean:                  "f:2: node: merge keys (<<) are more than 8 deep",
		clusterLines + "links:\n" + strings.Repeat("- {}\n", 1001): "links: has more than the limit of 1000 entries",
	} {
		_, err := Load(Source{File: "f", Text: []byte(text)})
		if faults := asErrors(t, err).Faults; len(faults) != 1 || !strings.Contains(err.Error(), want) {
			t.Errorf("%.60q: %v, want one fault with %q", text, err, want)
		}
	}
}

func TestLoad_FaultsNeverShowAPassword(t *testing.T) {
	t.Parallel()
	const sasl = "{brokers: ['a:9092'], sasl: {mechanism: plain, username: u, "
	for primary, want := range map[string]string{
		"{brokers: ['u:hunter2@a:9092']}":                  "user:password@",
		"{brokers: [u:hunter2,hunter3@a:9092]}":            "user:password@",
		sasl + "password: ab,hunter2}}":                    "single quotes",
		sasl + "password: ab,hunter2,hunter2: hunter3}}":   "single quotes",
		sasl + "password:hunter2}}":                        "a space after password:",
		sasl + "<<: {password: ab,hunter2}}}":              "single quotes",
		"{brokers: ['a:9092'], password: ab,hunter2}":      "single quotes",
		sasl + `password: "${hunter2}"}}`:                  "write env:NAME",
		sasl + `password: "file:testdata/smallest.yaml"}}`: "must hold the password and nothing else",
	} {
		text := strings.Replace(clusterLines, "{brokers: ['a:9092']}", primary, 1) + linkLines
		if _, err := Load(Source{File: "f", Text: []byte(text)}); err == nil || strings.Contains(err.Error(), "hunter") || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", primary, err, want)
		}
	}
	_, err := Load(Source{File: "f", Text: []byte(clusterLines + linkLines), Env: []string{"LOCKSTEP_CLUSTERS__PRIMARY__BROKERS=u:hunter2,x@a:9092"}})
	if err == nil || strings.Contains(err.Error(), "hunter") {
		t.Errorf("brokers from a variable: %v", err)
	}
}

func TestLoad_LargeFilesAreRejectedInAFewLines(t *testing.T) {
	t.Parallel()
	var unknown strings.Builder
	for i := range 100_000 {
		fmt.Fprintf(&unknown, "k%d: 1\n", i)
	}
	for text, want := range map[string]string{
		clusterLines + linkLines + unknown.String(): "f:9: k0: unknown key",
		strings.Repeat("#", input.MaxConfig+1):      "larger than the limit of 4 MiB",
	} {
		file := filepath.Join(t.TempDir(), "f")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		_, err := Load(Source{File: file})
		if faults := asErrors(t, err).Faults; len(faults) > maxFaults || strings.Count(err.Error(), "\n") > shownFaults || !strings.Contains(err.Error(), want) {
			t.Errorf("%d faults, want %q: %.2000v", len(faults), want, err)
		}
	}
}

func TestSecret_SavedFormsGiveTheCleanPassword(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "password")
	for _, content := range []string{"\ufeffexample\r\n", "example\n\n", "\nexample\n \n", asUTF16("example\r\n"), "example\r"} {
		if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		for _, s := range []Secret{NewSecret("file:" + file), newSecret("env:A", lookupIn([]string{"A=" + content})), NewSecret(content)} {
			if got, err := s.Reveal(); got != "example" || err != nil {
				t.Errorf("Reveal of %q = %q, %v", content, got, err)
			}
		}
	}
	if _, err := NewSecret("hunter\xe4").Reveal(); err == nil || !strings.Contains(err.Error(), "not UTF-8") || strings.Contains(err.Error(), "hunter") {
		t.Errorf("Reveal of Latin-1: %v", err)
	}
}
