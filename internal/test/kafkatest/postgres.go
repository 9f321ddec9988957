package kafkatest

import (
	"net"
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
	home := newServerHome(t)
	home.run(t, filepath.Join(db.bin, "initdb"), "-D", home.path("data"), "--username=postgres", "--auth=scram-sha-256",
		"--pwfile="+home.write(t, "password", db.password), "--encoding=UTF8", "--no-locale", "--no-sync")
	server := home.start(t, filepath.Join(db.bin, "postgres"), "-D", home.path("data"), "-h", db.host, "-p", db.port,
		"--unix_socket_directories=", "--wal_level=logical", "--fsync=off")
	t.Cleanup(func() {
		// Unlike SIGKILL, this frees the shared memory. Unlike SIGTERM, it does not wait for clients.
		if err := server.signal(syscall.SIGQUIT); err != nil {
			t.Fatal(err)
		}
		<-server.done
	})
	Eventually(t, 15*time.Second, func() (bool, string) {
		return exec.Command(filepath.Join(db.bin, "pg_isready"), "-d", db.url()).Run() == nil, home.log()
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
		CannotRun(t, needs("initdb"))
	}
	return filepath.Dir(initdb)
}
