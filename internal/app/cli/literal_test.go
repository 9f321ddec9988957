package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"lockstep/internal/app/cli/clitest"
	"lockstep/internal/app/ui"
	"lockstep/internal/test/kafkatest"
)

// literalRig runs commands in an empty directory.
type literalRig struct {
	*testing.T
	src, dst *kafkatest.Fake
	file     string
}

func newLiteralRig(t *testing.T) *literalRig {
	t.Helper()
	src, dst := kafkatest.FakePair(t)
	kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: "orders", Partitions: 1})
	kafkatest.Produce(t, src, "orders", 0, kafkatest.Records(5, 1))
	t.Chdir(t.TempDir())
	return &literalRig{T: t, src: src, dst: dst}
}

func (r *literalRig) configure(url, more string) {
	r.file = clitest.TempFile(r.T, "lockstep.yaml", fmt.Sprintf(`clusters: {primary: {brokers: [%q]}, backup: {brokers: [%q]}}
archives: [{name: vault, source: primary, url: %q, encryption: none, topics: {include: [orders]}, every: 100ms}]
node: {data_dir: %q}
api: {listen: "127.0.0.1:0"}
%s`, r.src.Brokers()[0], r.dst.Brokers()[0], url, r.TempDir(), more))
}

func (r *literalRig) run(line string, want int, texts ...string) string {
	r.Helper()
	return lockstep(r.T).With("-c", r.file).Line(want, line, texts...).Text()
}

//lockstep:race
func TestMisreadName_NothingIsCreated(t *testing.T) {
	r := newLiteralRig(t)
	vault := t.TempDir()
	r.configure(vault, "")
	r.run("run --once", ui.ExitOK)
	r.configure("env:VAULT_URL", "snapshots: {store: 's3:/bucket'}")
	for line, why := range map[string]string{
		"validate": "reference", "run --once": "reference", "snapshot create --cluster primary": "URL", "archive list ${VAULT_URL}": "variable",
		"archive export " + vault + " --into s3:/lake": "URL", "keygen ~/keys": "home", "archive keygen file:vault.key": "file:",
		"failback run dr --yes --export env:TAIL": "reference", "support-bundle --to $OUT": "variable",
	} {
		r.run(line, ui.ExitUsage, why)
	}
	r.run("archive list "+vault+" --key env:VAULT_KEY", ui.ExitUsage, "reference")
	if entries, err := os.ReadDir("."); err != nil || len(entries) > 0 {
		t.Errorf("created %v, %v", entries, err)
	}
}

func TestMisreadName_ArchiveThatIsThereContinues(t *testing.T) {
	r := newLiteralRig(t)
	abs, _ := filepath.Abs("env:VAULT_URL")
	r.configure(abs, "")
	r.run("run --once", ui.ExitOK)
	r.configure("env:VAULT_URL", "")
	r.run("validate", ui.ExitOK, "warning:", "archive vault store: directory "+abs)
	r.run("config show", ui.ExitOK, "warning:", "directory "+abs)
	r.run("run --once", ui.ExitOK, "warning about the configuration", `store="directory `+abs, "in directory "+abs)
	r.run("run --once -o json", ui.ExitOK, `"commit": 3`, `"url": "env:VAULT_URL"`, `"directory": "`+abs)
	r.run("archive list env:VAULT_URL", ui.ExitOK, "orders", "warning:", "directory "+abs)
	r.run("restore env:VAULT_URL --to backup --yes", ui.ExitOK, "warning:")
}

func TestLiteralSecret_IsWarnedOfAndNotPrinted(t *testing.T) {
	r := newLiteralRig(t)
	r.configure("vault", "")
	t.Setenv("LOCKSTEP_API__TOKENS__0__NAME", "oncall")
	t.Setenv("LOCKSTEP_API__TOKENS__0__ROLE", "admin")
	t.Setenv("LOCKSTEP_API__TOKENS__0__TOKEN", "/run/secrets/hunter2")
	for _, line := range []string{"validate", "config show", "run --once"} {
		if out := r.run(line, ui.ExitOK, "api.tokens[0].token: looks like a path"); strings.Contains(out, "hunter2") {
			t.Errorf("%s prints the secret:\n%s", line, out)
		}
	}
}

// The configuration of a node that has run with peers is accepted, since the archive may be on another node.
func TestMisreadName_ArchiveDoesNotStartOnAnotherNode(t *testing.T) {
	r := newLiteralRig(t)
	r.configure("vault", "")
	r.run("run --once", ui.ExitOK)
	t.Setenv("LOCKSTEP_ARCHIVES__VAULT__URL", "env:VAULT_URL")
	r.run("validate --cluster.listen 127.0.0.1:1 --cluster.peers n1=127.0.0.1:1,n2=127.0.0.1:2,n3=127.0.0.1:3", ui.ExitFailed,
		"warning:", "its url looks like a reference")
}

//lockstep:race
func TestMisreadName_SecretsInItAreNotPrinted(t *testing.T) {
	r := newLiteralRig(t)
	const key = "AGE-SECRET-KEY-PQ-1HUNTER2"
	r.configure(t.TempDir(), "snapshots: {store: 's3:/ann:HUNTER2@bucket'}")
	all := r.run("config show", ui.ExitOK, "looks like a URL") + r.run("archive list "+key, ui.ExitUsage, "not the key")
	r.configure(t.TempDir(), "cluster: {secret: 'file:"+key+"'}")
	if all += r.run("validate", ui.ExitUsage, "not the key"); strings.Contains(all, "HUNTER2") {
		t.Errorf("a secret is printed:\n%s", all)
	}
}

func TestMisreadName_DataDirectoryTakesSnapshots(t *testing.T) {
	r := newLiteralRig(t)
	r.configure(t.TempDir(), "")
	t.Setenv("LOCKSTEP_NODE__DATA_DIR", "${STATE}/data")
	r.run("snapshot create --cluster primary", ui.ExitOK)
}
