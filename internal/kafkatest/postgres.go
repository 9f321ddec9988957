package kafkatest

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"
)

// Postgres is a PostgreSQL server on loopback with logical decoding. Its user and its database are named postgres.
type Postgres struct {
	bin, host, port string
	password        string // keeps the machine's other users out
}

// StartPostgres starts an empty server that stops with the test. It skips the test as Require does. It is for long tests.
func StartPostgres(t testing.TB) *Postgres {
	t.Helper()
	db := &Postgres{bin: postgresPrograms(t), password: Nonce(16)}
	db.host, db.port, _ = net.SplitHostPort(Address(t))
	dir, user := postgresHome(t)
	data, log, password := filepath.Join(dir, "data"), filepath.Join(dir, "log"), filepath.Join(dir, "password")
	if err := os.WriteFile(password, []byte(db.password), 0o600); err != nil {
		t.Fatal(err)
	}
	giveTo(t, user, password)
	start := func(program string, args ...string) *process {
		p, err := startProcessAs(user, log, append([]string{filepath.Join(db.bin, program), "-D", data}, args...)...)
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	initdb := start("initdb", "--username=postgres", "--auth=scram-sha-256", "--pwfile="+password, "--encoding=UTF8", "--no-locale", "--no-sync")
	if <-initdb.done; initdb.err != nil {
		t.Fatalf("initdb: %v\n%s", initdb.err, tail(log, 20))
	}
	server := start("postgres", "-h", db.host, "-p", db.port, "--unix_socket_directories=", "--wal_level=logical", "--fsync=off")
	t.Cleanup(func() {
		// Unlike SIGKILL, this frees the shared memory. Unlike SIGTERM, it does not wait for clients.
		if err := server.signal(syscall.SIGQUIT); err != nil {
			t.Fatal(err)
		}
		<-server.done
	})
	Eventually(t, 15*time.Second, func() (bool, string) {
		return exec.Command(filepath.Join(db.bin, "pg_isready"), "-d", db.url()).Run() == nil, tail(log, 20)
	})
	return db
}

// SQL runs statements, each in its own transaction, and fails the test at the first error.
func (db *Postgres) SQL(t testing.TB, statements string) {
	t.Helper()
	execute(t, statements, filepath.Join(db.bin, "psql"), "-d", db.url(), "--no-psqlrc", "--set=ON_ERROR_STOP=1")
}

func (db *Postgres) url() string {
	return "postgresql://postgres:" + db.password + "@" + net.JoinHostPort(db.host, db.port) + "/postgres"
}

// postgresPrograms returns the directory of the server's programs, which Debian does not put in PATH.
func postgresPrograms(t testing.TB) string {
	t.Helper()
	if found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/initdb"); len(found) > 0 {
		return filepath.Dir(found[len(found)-1])
	}
	initdb, err := exec.LookPath("initdb")
	if err != nil {
		cannotRun(t, "this test needs PostgreSQL: apt-get install postgresql, or put its bin directory in PATH")
	}
	return filepath.Dir(initdb)
}

// postgresHome returns a new directory and its owner. That is nil unless the test runs as root, which PostgreSQL rejects.
func postgresHome(t testing.TB) (dir string, user *syscall.Credential) {
	t.Helper()
	dir, err := tempDir() // another user cannot enter t.TempDir
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	if os.Geteuid() == 0 {
		const nobody = 65534
		user = &syscall.Credential{Uid: nobody, Gid: nobody}
	}
	giveTo(t, user, dir)
	return dir, user
}

func giveTo(t testing.TB, user *syscall.Credential, path string) {
	t.Helper()
	if user == nil {
		return
	}
	if err := os.Chown(path, int(user.Uid), int(user.Gid)); err != nil {
		t.Fatal(err)
	}
}
