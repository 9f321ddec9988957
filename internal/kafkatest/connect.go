package kafkatest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// StartDebezium runs Debezium's connector with its defaults in a Kafka Connect worker. It writes a snapshot and then the changes
// of each table to the topic PREFIX.SCHEMA.TABLE, which the caller creates. stop may be called before the test ends.
func StartDebezium(t testing.TB, c Target, db *Postgres, prefix string) (stop func()) {
	t.Helper()
	return startConnect(t, c, "debezium-3.7.1", "name=debezium", "connector.class=io.debezium.connector.postgresql.PostgresConnector",
		"plugin.name=pgoutput", "topic.prefix="+prefix, "database.hostname="+db.host, "database.port="+db.port,
		"database.user=postgres", "database.password="+db.password, "database.dbname=postgres")
}

// startConnect runs a standalone worker of Kafka4 with JsonConverter and one connector, whose plugin is a set of jars.
func startConnect(t testing.TB, c Target, plugin string, connector ...string) (stop func()) {
	t.Helper()
	Require(t)
	in, err := loadInstall(Kafka4)
	if err != nil {
		t.Fatal(err)
	}
	jars, err := loadJars(plugin)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	properties := func(name string, lines ...string) string {
		file := filepath.Join(dir, name+".properties")
		if err := os.WriteFile(file, []byte(strings.Join(lines, "\n")), 0o600); err != nil {
			t.Fatal(err)
		}
		return file
	}
	const converter = "org.apache.kafka.connect.json.JsonConverter"
	worker := properties("worker", "bootstrap.servers="+strings.Join(c.Brokers(), ","), "listeners=http://"+Address(t),
		"key.converter="+converter, "value.converter="+converter, "offset.storage.file.filename="+filepath.Join(dir, "offsets"),
		"plugin.path="+filepath.Dir(filepath.Dir(jars)), "plugin.discovery=service_load")
	log := filepath.Join(dir, "log")
	p, err := startProcess(log, in.java, "-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData", "-Dlog4j2.level=WARN",
		"-Djava.net.preferIPv4Stack=true", "-cp", in.classPath(), "org.apache.kafka.connect.cli.ConnectStandalone",
		worker, properties("connector", connector...))
	if err != nil {
		t.Fatal(err)
	}
	stopped := false
	stop = func() {
		if t.Failed() && !stopped {
			t.Logf("Kafka Connect's log:\n%s", tail(log, 60))
		}
		stopped = true
		if err := p.kill(); err != nil {
			t.Error(err)
		}
	}
	t.Cleanup(stop)
	return stop
}
