package kafkatest

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

// serverHome is the directory of a database server, and the user that runs it.
type serverHome struct {
	dir  string
	user *syscall.Credential // nil unless the test runs as root, which PostgreSQL and MariaDB reject
}

func newServerHome(t testing.TB) serverHome {
	t.Helper()
	dir, err := tempDir() // another user cannot enter t.TempDir
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	h := serverHome{dir: dir}
	if os.Geteuid() == 0 {
		const nobody = 65534
		h.user = &syscall.Credential{Uid: nobody, Gid: nobody}
	}
	h.chown(t, dir)
	return h
}

func (h serverHome) path(name string) string { return filepath.Join(h.dir, name) }

// log returns the last output of the programs that were started.
func (h serverHome) log() string { return tail(h.path("log"), 20) }

// write creates a file that only the server's user can read, and returns its path.
func (h serverHome) write(t testing.TB, name, text string) string {
	t.Helper()
	if err := os.WriteFile(h.path(name), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	h.chown(t, h.path(name))
	return h.path(name)
}

func (h serverHome) start(t testing.TB, argv ...string) *process {
	t.Helper()
	p, err := startProcessAs(h.user, h.path("log"), argv...)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// run starts a program and waits until it has succeeded.
func (h serverHome) run(t testing.TB, argv ...string) {
	t.Helper()
	p := h.start(t, argv...)
	if <-p.done; p.err != nil {
		t.Fatalf("%s: %v\n%s", filepath.Base(argv[0]), p.err, h.log())
	}
}

func (h serverHome) chown(t testing.TB, path string) {
	t.Helper()
	if h.user == nil {
		return
	}
	if err := os.Chown(path, int(h.user.Uid), int(h.user.Gid)); err != nil {
		t.Fatal(err)
	}
}
