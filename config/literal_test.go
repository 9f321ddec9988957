package config

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// notDirectories are texts that were not meant as the name of a directory, with a part of what is said about each.
var notDirectories = map[string]string{
	"env:VAULT_URL": "reference", "ENV:VAULT_URL": "reference", "file:/x": "file:", "file:x": "file:", "${VAULT_URL}": "variable", "$VAULT_URL": "variable",
	"$vault/kafka": "variable", "backups/kafka-${STAGE}": "variable", "$(VAULT_URL)": "variable", "%VAULT%": "variable", "{{ .Values.url }}": "variable",
	"s3:/bucket/kafka": "URL", "s3:bucket": "URL", "s3//bucket": "URL", "GS:/bucket": "URL", "nas:/export": "URL", `C:\vault`: "URL",
	"arn:aws:s3:::bucket": "URL", "~/x": "home", "~": "home", "~ann/x": "home", `"/mnt/vault"`: "quot", " /mnt/vault": "space",
}

// directoryKeys has a configuration for each key that names a directory.
var directoryKeys = map[string]string{
	"archives[0].url": strings.Replace(archiveBase, "'s3://b/k'", "%q", 1),
	"snapshots.store": archiveBase + "snapshots: {store: %q, every: 1h}",
	"node.data_dir":   archiveBase + "node: {data_dir: %q}",
}

func warningsOf(t *testing.T, s Source) string {
	t.Helper()
	c, err := Load(s)
	if err != nil {
		t.Fatalf("%v\n%s", err, s.Text)
	}
	return fmt.Sprint(c.Warnings)
}

func wantAll(t *testing.T, got string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if !strings.Contains(got, text) {
			t.Errorf("%q is not in: %s", text, got)
		}
	}
}

func TestDirectory_MisreadName(t *testing.T) {
	for key, form := range directoryKeys {
		for name, why := range notDirectories {
			t.Chdir(t.TempDir())
			text := fmt.Appendf(nil, form, name)
			if key == "node.data_dir" {
				wantAll(t, warningsOf(t, Source{Text: text}), key, why)
			} else {
				_, err := Load(Source{Text: text})
				wantAll(t, fmt.Sprint(err), key, why)
			}
			wantAll(t, warningsOf(t, Source{Text: text, Client: true}), key, why) // a failover may be run from another directory

			writeFiles(t, name, map[string]string{"object": "x"})
			abs, _ := filepath.Abs(name)
			wantAll(t, warningsOf(t, Source{Text: text}), key, why, "directory "+abs)
			if c, _ := Load(Source{Text: text}); name != c.Archives[0].URL && name != c.SnapshotStore() && name != c.Node.DataDir {
				t.Errorf("%s: %s was changed", key, name)
			}
		}
	}
}

func TestBucket_IgnoredParameterIsAWarning(t *testing.T) {
	t.Parallel()
	for _, key := range []string{"archives[0].url", "snapshots.store"} {
		for query, want := range map[string]bool{"ssetype=aws:kms;kmskeyid=k": true, "region=x&%zz": true, "ssetype=aws:kms&kmskeyid=k%3B": false} {
			got := warningsOf(t, Source{Text: fmt.Appendf(nil, directoryKeys[key], "s3://other/k?"+query)})
			if strings.Contains(got, key+": a parameter is ignored") != want {
				t.Errorf("%s with %s: %s", key, query, got)
			}
		}
	}
}

func TestDirectory_OrdinaryNames(t *testing.T) {
	t.Parallel()
	for _, form := range directoryKeys {
		for _, name := range []string{"vault", "s3/kafka", "/mnt/share$/x", "export-2026-01-01T10:00:00", "./env:X", "/srv/env:X", "./~/x", "a~b", "100%"} {
			if got := warningsOf(t, Source{Text: fmt.Appendf(nil, form, name)}); got != "[]" {
				t.Errorf("%s: %s", name, got)
			}
		}
	}
}

func TestDirectory_MisreadNameStopsNothingThatRuns(t *testing.T) {
	t.Chdir(t.TempDir())
	archive := fmt.Sprintf(directoryKeys["archives[0].url"], "env:VAULT_URL")
	const peers = "cluster: {listen: 'localhost:1', peers: ['n1=a:1', 'n2=b:1', 'n3=c:1']}\n"
	if _, err := Load(Source{Text: []byte(archive + peers)}); err == nil {
		t.Error("a new node accepts it")
	}
	writeFiles(t, ".", map[string]string{"data/cluster-id": "x", "etc/env:VAULT_URL/object": "x"})
	for name, s := range map[string]Source{
		"a node that was never the leader": {Text: []byte(archive + peers)},
		"beside the configuration":         {Text: []byte(archive), File: "etc/lockstep.yaml"},
		"a reload":                         {Text: []byte(archive), Running: &Config{Archives: []Archive{{Name: "my-vault", URL: "env:VAULT_URL"}}}},
		"no automatic snapshots":           {Text: []byte(archiveBase + "snapshots: {store: 'env:VAULT_URL'}")},
	} {
		t.Run(name, func(t *testing.T) { wantAll(t, warningsOf(t, s), "reference") })
	}
}

func TestDirectory_MisreadURLIsNotRepeated(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, name := range []string{"s3:/ann:hunter2@bucket", "azblob:/backups?sig=hunter2"} {
		text := fmt.Appendf(nil, directoryKeys["archives[0].url"], name)
		_, err := Load(Source{Text: text})
		if err := os.MkdirAll(name, 0o700); err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(err, warningsOf(t, Source{Text: text})); strings.Count(got, "looks like a URL") != 2 || strings.Contains(got, "hunter2") {
			t.Error(got)
		}
	}
}

func TestDataDirectory_IsNoURL(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"file:///var/lib/lockstep", "s3://bucket/data"} {
		wantAll(t, warningsOf(t, Source{Text: fmt.Appendf(nil, directoryKeys["node.data_dir"], name)}), "node.data_dir", "URL")
	}
}
