package changetest

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/test/kafkatest"
)

// A topic or partition is created just before an unplanned failover. The failback names it, and forwards it if the operator follows the advice.
func TestFailback_NeverMirrored(t *testing.T) {
	t.Parallel()
	addTopic := func(c *cluster) (string, int32) {
		c.create("t.late", 1)
		return "t.late", 0
	}
	addPartition := func(c *cluster) (string, int32) {
		c.grow(steady)
		return steady, c.topics()[steady] - 1
	}
	for _, c := range []struct {
		name    string
		add     func(*cluster) (topic string, partition int32)
		advised bool
	}{
		{"a topic", addTopic, false},
		{"a topic that is created on the new source", addTopic, true},
		{"a partition", addPartition, false},
		{"a partition that is added on the new source", addPartition, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			kafkatest.Simulate(t, func(t *testing.T) {
				a, b := kafkatest.FakePair(t, kfake.NumBrokers(1))
				w := worldBetween(t, a, b).start()
				w.node.Stop()
				topic, partition := c.add(w.src)
				kafkatest.Produce(t, a, topic, partition, []*kgo.Record{kgo.StringRecord("stranded")})
				w.must("failover", "run", "dr", "--yes", "--force")
				w.node.Run(w.links)
				w.says(w.must("failback", "plan", "dr"), "never got 1 partition", "before the failback")
				if !c.advised {
					w.says(w.must("failback", "run", "dr", "--tail", "forward", "--quiet", "0.1", "--yes", "--export", t.TempDir()+"/tail"), "are not appended")
					return
				}
				c.add(w.dst)
				w.omits(w.failBackWith("forward"), "never got")
				kafkatest.Produce(t, b, topic, partition, []*kgo.Record{kgo.StringRecord("new")})
				w.await(w.copied)
				if got, want := w.src.values(topic, partition, 0), []string{"stranded", "new"}; !slices.Equal(got, want) {
					t.Errorf("the new source has %q, want %q", got, want)
				}
			})
		})
	}
}
