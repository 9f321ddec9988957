package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/internal/test/kafkatest"
)

// The target would need longer than --timeout to hand out the producer ids that it is behind.
func TestFailover_ShortTimeoutWithProducerIDsFarAhead(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	cs := kafkatest.StartAll(t, kafkatest.Options{}, kafkatest.Options{})
	src, dst := cs[0], cs[1]
	topic := kafkatest.Topic(t, src)
	if code := kafkatest.ProduceRaw(t, src, topic, 0, kafkatest.NewBatch(45_000, 0, 0, 10).Bytes()).ErrorCode; code != 0 {
		t.Fatal(kerr.ErrorForCode(code))
	}
	moved := filepath.Join(t.TempDir(), "moved")
	c := linkBetween(src, dst, []string{topic})
	c.more = fmt.Sprintf("hooks: {after_failover: [touch, %q]}", moved)
	s := newService(t, c).start()
	s.equal(src, dst, topic)
	kafkatest.Eventually(t, copyPatience, func() (bool, string) {
		r := s.command("failover", "plan", s.link(), "-o", "json")
		return strings.Contains(r.stdout, "producer ids past 45000"), r.String()
	})

	src.Kill(t, 1)
	s.command("failover", "run", s.link(), "--yes", "--timeout", "10s").want(t, 0).show(t)
	if _, err := os.Stat(moved); err != nil {
		t.Errorf("the hook has not run: %v", err)
	}
	s.stop()
}
