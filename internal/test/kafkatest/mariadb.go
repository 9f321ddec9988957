package kafkatest

import (
	"fmt"
	"net"
	"os/exec"
	"testing"
	"time"
)

// mariaDBUser has all privileges.
const mariaDBUser = "tester"

// MariaDB is a MariaDB server on loopback with a row-based binary log.
type MariaDB struct {
	client, host, port string
	password           string // keeps the machine's other users out
}

// StartMariaDB starts an empty server that stops with the test. It skips the test as Require does. It is for long tests.
func StartMariaDB(t testing.TB) *MariaDB {
	t.Helper()
	db := &MariaDB{client: mariaDBProgram(t, "mariadb"), password: Nonce(16)}
	db.host, db.port, _ = net.SplitHostPort(Address(t))
	home := newServerHome(t)
	argv := func(program string, args ...string) []string {
		return append([]string{
			mariaDBProgram(t, program), "--no-defaults", "--datadir=" + home.path("data"), "--tmpdir=" + home.dir,
			"--skip-name-resolve", "--innodb-log-file-size=8M", "--innodb-flush-log-at-trx-commit=0",
		}, args...)
	}
	home.run(t, argv("mariadb-install-db", "--skip-test-db")...)
	grant := fmt.Sprintf("GRANT ALL ON *.* TO '%s'@'%s' IDENTIFIED BY '%s';\n", mariaDBUser, db.host, db.password)
	server := home.start(t, argv("mariadbd", "--bind-address="+db.host, "--port="+db.port, "--socket="+home.path("socket"),
		"--init-file="+home.write(t, "init.sql", grant), "--server-id=1", "--log-bin=binlog", "--binlog-format=ROW")...)
	t.Cleanup(func() {
		if err := server.kill(); err != nil {
			t.Error(err)
		}
	})
	Eventually(t, 15*time.Second, func() (bool, string) {
		out, err := exec.Command(db.client, db.clientArgs()...).CombinedOutput()
		return err == nil, string(out) + home.log()
	})
	return db
}

// SQL runs statements, each in its own transaction, and fails the test at the first error. It returns a line for each
// selected row, with tabs between the columns.
func (db *MariaDB) SQL(t testing.TB, statements string) string {
	t.Helper()
	return execute(t, statements, db.client, db.clientArgs()...)
}

func (db *MariaDB) clientArgs() []string {
	return []string{
		"--no-defaults", "--protocol=tcp", "--host=" + db.host, "--port=" + db.port,
		"--user=" + mariaDBUser, "--password=" + db.password, "--skip-column-names", "--batch",
	}
}

// mariaDBProgram also looks in /usr/sbin, which Debian puts only in root's PATH.
func mariaDBProgram(t testing.TB, name string) string {
	t.Helper()
	path, err := exec.LookPath(name)
	if err != nil {
		path, err = exec.LookPath("/usr/sbin/" + name)
	}
	if err != nil {
		CannotRun(t, needs("mariadbd"))
	}
	return path
}
