package archives_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"lockstep/internal/app/cli/clitest"
)

func TestName_GivesTheURLAndTheKey(t *testing.T) {
	t.Parallel()
	v, _, _ := fakeVault(t)
	v.topic("orders", 1)
	v.produce("orders", 10, 1)
	v.archive()
	named := func(exit int, args ...string) clitest.Output {
		t.Helper()
		return v.run(exit, append(args, "-c", v.config)...)
	}
	named(0, "archive", "list", "vault").Contains("orders")
	named(0, "archive", "check", "vault").Contains("no fault")
	named(0, "archive", "export", "vault", "--into", t.TempDir()).Contains("wrote 10 records")
	named(3, "archive", "serve", "vault", "--topics", "payments").Contains("no topic matches")
	named(1, "archive", "list", "valut").Contains("valut is neither a directory nor an archive of the configuration, which has vault")
	v.run(1, "archive", "list", "vault").Contains("neither a directory nor an archive", "no configuration")

	other, moved := filepath.Join(t.TempDir(), "other.key"), v.key+".moved"
	v.run(0, "archive", "keygen", other)
	named(1, "archive", "list", "vault", "--key", other).Contains("wrong key", "check --key")
	v.must(os.Rename(v.key, moved))
	named(2, "archive", "list", "vault").Contains("the key of archive vault", "vault.key", "--key")
	named(0, "archive", "list", "vault", "--key", moved)
	v.must(os.Rename(other, v.key))
	named(1, "archive", "list", "vault").Contains("wrong key", "check the key of archive vault in the configuration")

	plain, _, _ := fakeVault(t)
	plain.topic("orders", 1)
	plain.edit(`key: "file:vault.key"`, "encryption: none")
	plain.run(0, "run", "--once", "-c", plain.config)
	plain.run(1, "archive", "list", plain.dir, "--key", moved).Contains("the archive is not encrypted", "leave out --key")

	v.edit(`url: "file://`, `url: "ftp://`)
	named(2, "archive", "list", "vault").Contains("archives[0].url")
	v.edit("archives: [", "archives: [[")
	named(1, "archive", "list", "vault").Contains("neither a directory nor an archive", "lockstep.yaml:")
	named(0, "archive", "list", v.dir, "--key", moved)
}

func TestName_RestoresFromAPipeWithoutTheLostClustersFiles(t *testing.T) {
	t.Parallel()
	v, _, dst := fakeVault(t)
	v.topic("orders", 1)
	v.produce("orders", 10, 1)
	v.archive()
	v.edit("clusters: {primary: {", fmt.Sprintf(`clusters: {backup: {brokers: [%q]}, third: {properties: lost.properties}, `+
		`primary: {tls: {ca_file: lost.pem}, sasl: {mechanism: plain, username: u, password: "file:lost"}, `, dst.Brokers()[0]))
	v.edit("archives:", "links: [{name: dr, source: primary, target: third, topics: {include: [a]}}]\narchives:")
	v.edit("file:vault.key", "file:"+v.key)
	r, w, err := os.Pipe()
	v.must(err)
	defer r.Close()
	_, err = w.WriteString(clitest.ReadFile(t, v.config))
	v.must(err)
	v.must(w.Close())
	v.run(0, "restore", "vault", "--to", "backup", "--yes", "-c", fmt.Sprint("/dev/fd/", r.Fd()))
	v.wantRecords("orders", v.held("orders"))

	if out := v.run(2, "restore", "vault", "--to", "primary", "--yes", "-c", v.config).Contains("lost.pem"); strings.Contains(out.Stderr, "lost.properties") {
		t.Errorf("the error names a file of another cluster:\n%s", out.Stderr)
	}
	v.edit("third:", "tls: {ca_file: misplaced.pem}, third:") // it may be meant for the target
	v.run(2, "restore", "vault", "--to", "backup", "--yes", "-c", v.config).Contains("clusters.tls")
}

// It changes the working directory, and so runs alone.
func TestName_ADirectoryKeepsItsMeaning(t *testing.T) {
	v, _, _ := fakeVault(t)
	v.topic("orders", 1)
	v.archive()
	t.Chdir(filepath.Dir(v.dir))
	v.run(0, "archive", "list", "vault").Contains("orders")
	t.Chdir(t.TempDir())
	v.must(os.Mkdir("vault", 0o700))
	v.run(1, "archive", "list", "vault", "-c", v.config).Contains("there is no archive at")
}
