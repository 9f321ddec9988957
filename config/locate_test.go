package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sys/unix"
)

const relativeConfig = `
api: {tls: {cert_file: keys/a, key_file: keys/a}, tokens: [{name: t, role: admin, token: "file:keys/a"}]}
hooks: {before_failover: [./hook, keys/a], after_failover: [hook]}
snapshots: {store: snaps}
clusters:
  primary: {properties: kafka/client.properties}
  backup:
    brokers: ["b:1"]
    tls: {ca_file: keys/a}
    schema_registry: {url: "https://r", tls: {ca_file: keys/a}}
links: [{name: dr, source: primary, target: backup, topics: {include: [x]}}]
`

func writeFiles(t *testing.T, dir string, files map[string]string) {
	t.Helper()
	for name, text := range files {
		file := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// configElsewhere writes relativeConfig with its files to dir, and changes to an empty directory.
func configElsewhere(t *testing.T) (dir string, load func(running *Config, env ...string) *Config) {
	t.Helper()
	dir = t.TempDir()
	writeFiles(t, dir, map[string]string{
		"lockstep.yaml": relativeConfig, "keys/a": "beside-the-configuration", "hook": "x", "snaps/x": "x", "data/cluster-id": "x",
		"kafka/trust.jks": "x", "kafka/servers": "list=a:1",
		"kafka/client.properties": "bootstrap.servers=${file:servers:list}\nsecurity.protocol=SASL_SSL\nssl.truststore.location=trust.jks\nsasl.mechanism=OAUTHBEARER\n" +
			`sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required oauth.access.token.location="keys/a";`,
	})
	t.Chdir(t.TempDir())
	return dir, func(running *Config, env ...string) *Config {
		t.Helper()
		c, err := Load(Source{File: dir + "/lockstep.yaml", Running: running, Env: env})
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
}

func TestRelativePaths_WorkFromAnotherDirectory(t *testing.T) {
	dir, load := configElsewhere(t)
	c := load(nil)
	endpoint, _ := Endpoint(Source{File: dir + "/lockstep.yaml"})
	want := []string{dir + "/data", dir + "/snaps", dir + "/keys/a", dir + "/kafka/trust.jks", dir + "/kafka/servers", dir + "/hook keys/a", "hook"}
	got := []string{c.Node.DataDir, c.SnapshotStore(), endpoint.TLS.CertFile, c.Clusters["primary"].TLS.TruststoreFile,
		c.Clusters["primary"].PropertiesFiles[1], strings.Join(c.Hooks.BeforeFailover, " "), c.Hooks.AfterFailover[0]}
	if d := cmp.Diff(want, got); d != "" {
		t.Errorf("-want +got\n%s", d)
	}
	if d := Diff(c, load(c)); len(d) > 0 {
		t.Errorf("a reload changes %v", d)
	}
	t.Chdir(dir)
	if d := cmp.Diff(load(nil).Digest(), c.Digest()); d != "" {
		t.Errorf("the digest depends on the directory:\n%s", d)
	}
}

func TestRelativePaths_CurrentDirectoryWins(t *testing.T) {
	_, load := configElsewhere(t)
	writeFiles(t, ".", map[string]string{"keys/a": "in-the-current-directory", "hook": "x", "snaps/x": "x", "data/x": "x"})
	c := load(nil)
	token, _ := c.API.TokenList()[0].Token.Reveal()
	got := []string{c.Node.DataDir, c.SnapshotStore(), c.API.TLS.KeyFile, c.Hooks.BeforeFailover[0], token}
	if d := cmp.Diff([]string{"./data", "snaps", "keys/a", "./hook", "in-the-current-directory"}, got); d != "" {
		t.Errorf("-want +got\n%s", d)
	}
}

func TestRelativePaths_DataDirectory(t *testing.T) {
	dir, load := configElsewhere(t)
	running := load(nil)
	if got := load(nil, "LOCKSTEP_NODE__DATA_DIR=data").Node.DataDir; got != "data" {
		t.Errorf("a variable's path became %s", got)
	}
	lock, err := os.Create(dir + "/data/lock")
	if err != nil {
		t.Fatal(err)
	}
	if err := unix.Flock(int(lock.Fd()), unix.LOCK_EX); err != nil {
		t.Fatal(err)
	}
	if got := load(nil).Node.DataDir; got != "./data" {
		t.Errorf("took %s, which a running instance has", got)
	}
	if err := lock.Close(); err != nil {
		t.Fatal(err)
	}
	if err := os.Remove(dir + "/data/cluster-id"); err != nil {
		t.Fatal(err)
	}
	if got := load(nil).Node.DataDir; got != "./data" {
		t.Errorf("took %s, which is no instance's directory", got)
	}
	writeFiles(t, ".", map[string]string{"data/x": "x", "snaps/x": "x"})
	if d := Diff(running, load(running)); len(d) > 0 {
		t.Errorf("a reload moves what is written: %v", d)
	}
}

func TestRelativePaths_MirrorMaker2(t *testing.T) {
	dir, _ := configElsewhere(t)
	writeFiles(t, dir, map[string]string{"mm2.properties": `clusters=a,b
a.bootstrap.servers=${file:kafka/servers:list}
b.bootstrap.servers=b:1
b.security.protocol=SSL
b.ssl.truststore.location=kafka/trust.jks
b.ssl.truststore.password=${file:kafka/servers:list}
a->b.enabled=true`})
	if _, err := Load(Source{File: dir + "/mm2.properties", MM2: true}); err != nil {
		t.Error(err)
	}
}
