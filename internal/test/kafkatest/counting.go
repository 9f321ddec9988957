package kafkatest

import (
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
)

// NewJavaCounterOf is NewJavaCounter for an application with this group.protocol: "classic" or "streams".
func NewJavaCounterOf(t testing.TB, protocol string) *Java {
	t.Helper()
	const line = `p.put("state.dir", args[4]);`
	return NewJava(t, ownSource(t, "Count.java", line, line+` p.put("group.protocol", "`+protocol+`");`))
}

// StartCounting runs the application of Count in the background, with an empty state directory, until kill is called or the test
// ends. Its counts are in the topic <application>-counts-changelog, as big-endian longs.
func (j *Java) StartCounting(t testing.TB, c Target, application, topic string) (kill func()) {
	t.Helper()
	dir := t.TempDir()
	log, err := os.Create(filepath.Join(dir, "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	cmd := exec.Command("java", "-Xmx192m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData", "-Dlog4j2.level=WARN",
		"-Djava.net.preferIPv4Stack=true", "-Dpatience=600", "-cp", j.classPath, "Count",
		strings.Join(c.Brokers(), ","), application, topic, strconv.Itoa(math.MaxInt32), filepath.Join(dir, "state"))
	cmd.Stdout, cmd.Stderr = log, log
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	kill = sync.OnceFunc(func() {
		_ = cmd.Process.Kill() // it may have ended already
		_ = cmd.Wait()         // reports the signal
	})
	t.Cleanup(func() {
		kill()
		if text, err := os.ReadFile(log.Name()); err == nil && t.Failed() {
			t.Logf("application %s:\n%s", application, text[max(0, len(text)-2000):])
		}
	})
	return kill
}
