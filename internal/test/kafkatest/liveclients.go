package kafkatest

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// LiveClient describes a Java client that runs in the background. Records have numbers as values: a producer writes 0, 1, 2, …
// to partition 0 of its topic, and "assign" reads partition 0 of each.
type LiveClient struct {
	Name    string
	Kind    string // subscribe, assign or produce
	Topics  []string
	Configs []string // key=value; all others have the client's defaults
}

// LiveClients is a running JVM with such clients.
type LiveClients struct{ log string }

// NewJavaLiveClients compiles the program that StartLiveClients runs.
func NewJavaLiveClients(t testing.TB) *Java { return newProgram(t, "LiveClients.java") }

// StartLiveClients runs clients until the test ends. The receiver comes from NewJavaLiveClients.
func (j *Java) StartLiveClients(t testing.TB, bootstrap string, clients ...LiveClient) *LiveClients {
	t.Helper()
	l := &LiveClients{log: filepath.Join(t.TempDir(), "log")}
	argv := []string{"java", "-Xmx192m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData", "-Dlog4j2.level=WARN",
		"-Djava.net.preferIPv4Stack=true", "-cp", j.classPath, "LiveClients", bootstrap}
	for _, c := range clients {
		argv = append(argv, strings.Join(slices.Concat([]string{c.Name, c.Kind, strings.Join(c.Topics, ",")}, c.Configs), " "))
	}
	p, err := startProcess(l.log, argv...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := p.kill(); err != nil {
			t.Error(err)
		}
		if text, err := os.ReadFile(l.log); err == nil && t.Failed() {
			t.Logf("Java clients:\n%s", text[max(0, len(text)-1500):])
		}
	})
	return l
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
