package kafkatest

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// LiveClient describes a client that runs in the background. Records have numbers as values: a producer writes 0, 1, 2, …
// to partition 0 of its topic as Send tells it, and "assign" reads partition 0 of each.
type LiveClient struct {
	Name    string
	Kind    string // subscribe, produce or, only in Java, assign
	Topics  []string
	Configs []string // key=value; all others have the client's defaults. With a transactional.id, each record is a transaction.
	// DefaultID leaves the client id to the library. Otherwise it is the name.
	DefaultID bool
}

// LiveClients is a running process with such clients.
type LiveClients struct {
	process *process
	log     string
	counts  string // a directory with a file for each producer, whose size is the number of records to send
}

// NewJavaLiveClients compiles the program that StartLiveClients runs.
func NewJavaLiveClients(t testing.TB) *Java { return NewJavaLiveClientsOf(t, Kafka4) }

// NewJavaLiveClientsOf is NewJavaLiveClients with the client of a Kafka version.
func NewJavaLiveClientsOf(t testing.TB, version string) *Java {
	t.Helper()
	javac := requireJavac(t)
	in, err := loadInstall(version)
	if err != nil {
		failUnlessUnfetched(t, err)
	}
	return compile(t, javac, 192, []string{in.classPath()}, ownSource(t, "LiveClients.java"))
}

// StartLiveClients runs clients until the test ends. The receiver comes from NewJavaLiveClients.
func (j *Java) StartLiveClients(t testing.TB, bootstrap string, clients ...LiveClient) *LiveClients {
	t.Helper()
	return startLiveClients(t, bootstrap, clients, j.liveClientsCommand()...)
}

func (j *Java) liveClientsCommand() []string {
	return []string{"java", "-Xmx192m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData",
		"-Dlog4j2.level=WARN", "-Djava.net.preferIPv4Stack=true", "-cp", j.classPath, "LiveClients"}
}

// StartPythonLiveClients runs clients of confluent-kafka for Python until the test ends.
func StartPythonLiveClients(t testing.TB, bootstrap string, clients ...LiveClient) *LiveClients {
	t.Helper()
	return startLiveClients(t, bootstrap, clients, loadPython(t), "-I", "-c", pythonLiveCommon+pythonLiveClients)
}

func startLiveClients(t testing.TB, bootstrap string, clients []LiveClient, argv ...string) *LiveClients {
	t.Helper()
	l := &LiveClients{log: filepath.Join(t.TempDir(), "log"), counts: t.TempDir()}
	argv = slices.Concat(argv, []string{bootstrap, l.counts})
	for _, c := range clients {
		words := []string{c.Name, c.Kind, strings.Join(c.Topics, ",")}
		if !c.DefaultID {
			words = append(words, "client.id="+c.Name)
		}
		argv = append(argv, strings.Join(append(words, c.Configs...), " "))
	}
	p, err := startProcess(l.log, argv...)
	if err != nil {
		t.Fatal(err)
	}
	l.process = p
	t.Cleanup(func() {
		if err := p.kill(); err != nil {
			t.Error(err)
		}
		if text, err := os.ReadFile(l.log); err == nil && t.Failed() {
			t.Logf("%s clients:\n%s", filepath.Base(argv[0]), text[max(0, len(text)-1500):])
		}
	})
	return l
}

// Stop ends the process cleanly: its consumers commit and leave their groups.
func (l *LiveClients) Stop(t testing.TB) {
	t.Helper()
	if err := l.process.stop(Deadline(10 * time.Second)); err != nil {
		t.Fatal(err)
	}
}

// Send lets a producer continue until it has sent total records, each in a batch of its own. It does not wait for them.
// The first call creates the producer.
func (l *LiveClients) Send(t testing.TB, client string, total int) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(l.counts, client), make([]byte, total), 0o644); err != nil {
		t.Fatal(err)
	}
}

// Failures returns the errors after which a client has continued. A producer does not send the failed record again.
func (l *LiveClients) Failures(t testing.TB, client string) []string {
	t.Helper()
	return l.printed(t, client+" failed")
}

// Values returns, in order, the values that a client has read from a topic or had acknowledged.
func (l *LiveClients) Values(t testing.TB, client, topic string) (values []int) {
	t.Helper()
	for _, text := range l.printed(t, client+" "+topic) {
		n, err := strconv.Atoi(text)
		if err != nil {
			t.Fatalf("client %s: %v", client, err)
		}
		values = append(values, n)
	}
	return values
}

// Others returns the values that a client has read and that are not numbers, such as 0x000000000000.
func (l *LiveClients) Others(t testing.TB, client string) []string {
	t.Helper()
	return l.printed(t, client+" other")
}

// Exception returns the exception that has stopped a client, "" while it runs.
func (l *LiveClients) Exception(t testing.TB, client string) string {
	t.Helper()
	return strings.Join(l.printed(t, client+" error"), "")
}

// printed returns the rest of each complete line that starts with these words.
func (l *LiveClients) printed(t testing.TB, words string) (out []string) {
	t.Helper()
	text, err := os.ReadFile(l.log)
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		if rest, ok := strings.CutPrefix(line, "> "+words+" "); ok && strings.HasSuffix(rest, "\n") {
			out = append(out, strings.TrimSpace(rest))
		}
	}
	return out
}
