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
func TestName_AndADirectoryOfThatName(t *testing.T) {
	v, _, dst := fakeVault(t)
	v.topic("orders", 1)
	v.produce("orders", 10, 1)
	v.archive()
	home, old := filepath.Dir(v.dir), v.dir
	t.Chdir(home)
	v.run(0, "archive", "list", "vault").Contains("orders")

	v.dir += "2"
	v.edit(old+`"`, v.dir+`"`)
	v.topic("payments", 1)
	v.archive()
	for _, line := range []string{"archive list", "archive check", "archive export --into lake", "archive serve", "restore --yes --to " + dst.Brokers()[0]} {
		for _, key := range []string{"", " --key vault.key"} {
			v.run(2, strings.Fields(line+" vault"+key)...).Says("two meanings", "directory "+old+",", v.dir, "./vault")
		}
	}
	wantOld := func(args ...string) {
		t.Helper()
		if out := v.run(0, append([]string{"archive", "list", "--key", v.key}, args...)...).Contains("orders"); strings.Contains(out.Stdout, "payments") {
			t.Errorf("%q lists the configured archive", args)
		}
	}
	wantOld("./vault")
	v.run(0, "archive", "list", "file://"+v.dir, "--key", v.key).Contains("payments")

	for name, create := range map[string]func() error{
		"a directory that is no archive": func() error { return os.MkdirAll("vault/log/audit", 0o700) },
		"a file":                         func() error { return os.WriteFile("vault", nil, 0o600) },
		"a link to the archive":          func() error { return os.Symlink(v.dir, "vault") },
	} {
		t.Log(name)
		t.Chdir(t.TempDir())
		v.must(create())
		v.run(0, "archive", "list", "vault", "-c", v.config).Contains("payments")
		v.run(0, "archive", "list", "vault", "-c", v.config, "--key", v.key).Contains("payments")
	}

	t.Chdir(home)
	v.edit("archives:", "links: [{name: dr, source: nowhere}]\narchives:")
	v.run(2, "archive", "list", "vault").Says("two meanings")
	v.edit(`url: "file://`, `url: "ftp://`)
	v.run(2, "archive", "list", "vault").Says("./vault", "archives[0].url")
	v.edit("archives: [", "archives: [[")
	wantOld("vault")
	v.must(os.Remove(v.config))
	wantOld("vault")
}
