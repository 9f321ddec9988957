package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const (
	oneCluster  = "clusters: {primary: {brokers: ['a:9092']}}\n"
	archiveBase = oneCluster + "archives: [{name: my-vault, source: primary, url: 's3://b/k', key: AGE-SECRET-KEY-1A, topics: {include: ['.*']}}]\n"
)

func TestLoad_WithoutLinks(t *testing.T) {
	t.Parallel()
	noKeyFile := []string{"LOCKSTEP_ARCHIVES__MY_VAULT__KEY=file:missing.key"}
	for name, c := range map[string]struct {
		source Source
		valid  bool
	}{
		"an archive":              {Source{Text: []byte(archiveBase)}, true},
		"and an empty list":       {Source{Text: []byte(archiveBase + "links: []")}, true},
		"no archive":              {Source{Text: []byte(oneCluster + "archives: []")}, false},
		"clusters only":           {Source{Text: []byte(oneCluster), ClustersOnly: true}, true},
		"service without the key": {Source{Text: []byte(archiveBase), Env: noKeyFile}, false},
		"client without the key":  {Source{Text: []byte(archiveBase), Env: noKeyFile, Client: true}, true},
	} {
		if _, err := Load(c.source); (err == nil) != c.valid {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestArchive_PathsAreFoundBesideTheFile(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, "vault"), 0o700); err != nil {
		t.Fatal(err)
	}
	text := strings.NewReplacer("s3://b/k", "vault", "AGE-SECRET-KEY-1A", "'file:vault.key'").Replace(archiveBase)
	for name, content := range map[string]string{"vault.key": "# a comment\nAGE-SECRET-KEY-1A\n", "lockstep.yaml": text} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	c, err := Load(Source{File: filepath.Join(dir, "lockstep.yaml")})
	if err != nil || c.Archives[0].URL != filepath.Join(dir, "vault") {
		t.Errorf("%+v, %v", c, err)
	}
}

func TestArchive_Selection(t *testing.T) {
	t.Parallel()
	for _, a := range []Archive{loadText(t, archiveBase).Archives[0], {Topics: ArchiveTopics{Include: []string{".*"}}}} {
		l := a.Selection()
		for topic, want := range map[string]bool{"orders": true, "__consumer_offsets": false, "lockstep.dr.state": false} {
			if got, why := l.Selects(topic); got != want {
				t.Errorf("topic %s: %v %s", topic, got, why)
			}
		}
		f, err := l.Groups.Filter()
		if err != nil || f.Excludes("connect-sink") != "" || f.Excludes("console-consumer-1") == "" {
			t.Errorf("groups %+v: %v", l.Groups, err)
		}
	}
	none := loadText(t, strings.Replace(archiveBase, "topics:", "groups: {include: []}, topics:", 1))
	if got := none.Archives[0].Selection().Groups.Include; len(got) > 0 {
		t.Errorf("an empty list became %q", got)
	}
}

func TestArchive_DiffAndDigest(t *testing.T) {
	t.Parallel()
	base := loadText(t, archiveBase)
	for _, c := range []struct {
		from, to, change string
		conflict         bool
	}{
		{"b/k", "b/l", "archives[my-vault].url: s3://b/k → s3://b/l (live)", true},
		{"1A", "1B", `archives[my-vault].key: "[redacted]" → "[redacted]" (live)`, false},
		{"topics:", "open_transactions: 10m, topics:", "archives[my-vault].open_transactions: 0s → 10m (live)", true},
		{"my-vault", "other", "archives[other]: (none) → primary (live)", true},
	} {
		next := loadText(t, strings.Replace(archiveBase, c.from, c.to, 1))
		if got := Diff(base, next); len(got) == 0 || got[0].String() != c.change {
			t.Errorf("changes %v, want %s", got, c.change)
		}
		if got := Fingerprint(base.Digest()) != Fingerprint(next.Digest()); got != c.conflict {
			t.Errorf("%s: the digests differ: %v", c.change, got)
		}
	}
}

// A node of 0.5.0 lacks the key, and would take any value for a conflict.
func TestArchive_DefaultOpenTransactionsIsNotInTheDigest(t *testing.T) {
	t.Parallel()
	for keys, want := range map[string]bool{"": false, "open_transactions: 0, ": false, "open_transactions: 15m, ": true} {
		c := loadText(t, strings.Replace(archiveBase, "topics:", keys+"topics:", 1))
		if _, got := c.Digest()["archives[my-vault].open_transactions"]; got != want {
			t.Errorf("with %q, the digest has the key: %v", keys, got)
		}
	}
}

func TestArchive_KeyFileInUTF16(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	writeFiles(t, dir, map[string]string{"vault.key": "\xff\xfe" + strings.Join(strings.Split("AGE-SECRET-KEY-1A\n", ""), "\x00") + "\x00"})
	loadText(t, strings.Replace(archiveBase, "AGE-SECRET-KEY-1A", "'file:"+dir+"/vault.key'", 1))
}
