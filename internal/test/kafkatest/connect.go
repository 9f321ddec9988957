package kafkatest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// Connect is a Kafka Connect worker of Kafka4 with JsonConverter. It stops with the test.
type Connect struct {
	addr    string // of the REST API; also the worker's id
	logFile string
	proc    *process
}

type workerOptions struct {
	class      string   // in org.apache.kafka.connect.cli
	plugins    []string // sets of jars
	properties []string
	args       []string // after the worker's properties file
}

// StartConnect starts a worker in distributed mode, with Debezium for MariaDB and Apache's file sink, and waits until it is ready.
// Its group and topics have the names of Kafka's sample configuration, so it needs a private cluster. Offsets are committed every second.
func StartConnect(t testing.TB, c Target, properties ...string) *Connect {
	t.Helper()
	return startDistributed(t, c, []string{"debezium-mariadb-3.7.1", "connect-file-" + Kafka4}, properties...)
}

func startDistributed(t testing.TB, c Target, plugins []string, properties ...string) *Connect {
	t.Helper()
	w := startWorker(t, c, workerOptions{
		class:   "ConnectDistributed",
		plugins: plugins,
		properties: append([]string{
			"group.id=connect-cluster", "offset.flush.interval.ms=1000",
			"config.storage.topic=connect-configs", "config.storage.replication.factor=1",
			"offset.storage.topic=connect-offsets", "offset.storage.replication.factor=1",
			"status.storage.topic=connect-status", "status.storage.replication.factor=1",
		}, properties...),
	})
	w.awaitHealthy(t)
	return w
}

func startWorker(t testing.TB, c Target, o workerOptions) *Connect {
	t.Helper()
	Require(t)
	in, err := loadInstall(Kafka4)
	if err != nil {
		failUnlessUnfetched(t, err)
	}
	w := &Connect{addr: Address(t), logFile: filepath.Join(t.TempDir(), "log")}
	const converter = "org.apache.kafka.connect.json.JsonConverter"
	properties := writeProperties(t, append([]string{
		"bootstrap.servers=" + strings.Join(c.Brokers(), ","), "listeners=" + w.URL(), "key.converter=" + converter,
		"value.converter=" + converter, "plugin.path=" + pluginPath(t, o.plugins), "plugin.discovery=service_load",
	}, o.properties...)...)
	w.proc, err = startProcess(w.logFile, append([]string{
		in.java, "-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData", "-Dlog4j2.level=WARN",
		"-Djava.net.preferIPv4Stack=true", "-cp", in.classPath(), "org.apache.kafka.connect.cli." + o.class, properties,
	}, o.args...)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("log of Kafka Connect at %s:\n%s", w.addr, tail(w.logFile, 60))
		}
		w.Kill(t)
	})
	return w
}

// Stop shuts the worker down with SIGTERM, so that its tasks commit their offsets.
func (w *Connect) Stop(t testing.TB) {
	t.Helper()
	if err := w.proc.stop(Deadline(30 * time.Second)); err != nil {
		t.Fatal(err)
	}
}

// Kill stops the worker with SIGKILL.
func (w *Connect) Kill(t testing.TB) {
	t.Helper()
	if err := w.proc.kill(); err != nil {
		t.Error(err)
	}
}

func pluginPath(t testing.TB, plugins []string) string {
	t.Helper()
	var dirs []string
	for _, plugin := range plugins {
		jars, err := loadJars(plugin)
		if err != nil {
			failUnlessUnfetched(t, err)
		}
		dirs = append(dirs, filepath.Dir(filepath.Dir(jars)))
	}
	return strings.Join(dirs, ",")
}

func writeProperties(t testing.TB, lines ...string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "connect.properties")
	if err := os.WriteFile(file, []byte(strings.Join(lines, "\n")), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}
