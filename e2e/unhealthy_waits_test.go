package e2e

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"lockstep/internal/test/kafkatest"
)

// With two of three target brokers stopped, commands say what they wait for and give up, and the failover is possible later.
func TestUnhealthy_CommandsSayWhatTheyWaitFor(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	both := kafkatest.StartAll(t, kafkatest.Options{}, kafkatest.Options{Nodes: 3, Properties: map[string]string{"default.replication.factor": "3", "min.insync.replicas": "2"}})
	src, dst := both[0], both[1]
	topic := kafkatest.Topic(t, src)
	kafkatest.Produce(t, src, topic, 0, kafkatest.Records(100, 1))
	s := newService(t, linkBetween(src, dst, []string{topic})).start()
	s.reached(stableEnds(t, src, topic))
	dst.Stop(t, 3)
	dst.Stop(t, 2)

	namesCause := func(text string) bool {
		return strings.Contains(text, "min.insync.replicas=2") || strings.Contains(text, "without a leader") || strings.Contains(text, " is unreachable")
	}
	commands := map[string]*process{}
	for _, name := range []string{"plan", "status"} {
		commands[name] = startProcess(t, filepath.Join(t.TempDir(), name), nil, "failover", name, s.link(), "-c", s.file)
	}
	for name, p := range commands {
		kafkatest.Eventually(t, 5*time.Second, func() (bool, string) {
			return p.ended() || strings.HasPrefix(p.log(), "waiting ") && namesCause(p.log()), fmt.Sprintf("failover %s has printed %q", name, p.log())
		})
	}
	r := s.command("failover", "run", s.link(), "--yes", "--force", "--timeout", "8s").show(t).want(t, 4)
	if !namesCause(r.stderr[max(0, strings.LastIndex(r.stderr, "lockstep: ")):]) {
		t.Errorf("the run gave up without the cause: %s", r)
	}
	for name, p := range commands {
		code, ended := p.wait(kafkatest.Deadline(time.Minute))
		t.Logf("failover %s: exit code %d\n%s", name, code, p.log())
		// The state topic may still be readable, depending on when its leaders moved.
		if log := p.log(); !ended || strings.Contains(log, "safe: yes") || strings.Contains(log, "gave up") && (code != 4 || !namesCause(log[strings.Index(log, "gave up"):])) {
			t.Errorf("failover %s: ended %v, exit code %d", name, ended, code)
		}
	}

	dst.Restart(t, 2, 3)
	again := []string{"failover", "run", s.link(), "--yes", "--force"}
	if strings.Contains(r.stderr, "lockstep failover resume") {
		again = []string{"failover", "resume", s.link(), "--yes"}
	}
	s.command(again...).show(t).want(t, 0)
	kafkatest.MustEqual(t, src, dst, same(topic))
}
