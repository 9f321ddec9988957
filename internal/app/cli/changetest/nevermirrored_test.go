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
		name string
		add  func(*cluster) (topic string, partition int32)
		tail string // after the advice is followed
	}{
		{"a topic", addTopic, ""},
		{"a topic that is created on the new source", addTopic, "forward"},
		{"a topic that is created on the new source and rebuilt", addTopic, "rebuild"},
		{"a topic that is created on the new source and kept", addTopic, "keep"},
		{"a partition", addPartition, ""},
		{"a partition that is added on the new source", addPartition, "forward"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			kafkatest.Simulate(t, func(t *testing.T) {
				a, b := kafkatest.FakePair(t, kfake.NumBrokers(1))
				w := worldBetween(t, a, b).start()
				w.node.Stop()
				topic, partition := c.add(w.src)
				kafkatest.Produce(t, a, topic, partition, []*kgo.Record{kgo.StringRecord("stranded")})
				w.src.commitFor("late-reader", topic, partition, 0)
				w.must("failover", "run", "dr", "--yes", "--force")
				w.node.Run(w.links)
				w.says(w.must("failback", "plan", "dr"), "never got 1 partition", "before the failback")
				if c.tail == "" {
					out := w.must("failback", "run", "dr", "--tail", "forward", "--quiet", "0.1", "--yes", "--export", t.TempDir()+"/tail")
					w.says(out, "are not appended")
					w.omits(out, "FORWARDED")
					return
				}
				c.add(w.dst)
				kafkatest.Produce(t, b, topic, partition, []*kgo.Record{kgo.StringRecord("new")})
				w.omits(w.failBackWith(c.tail), "never got")
				want := []string{"new"}
				if c.tail == "forward" {
					want = append(want, "stranded")
				}
				if got := w.src.values(topic, partition, 0); !slices.Equal(got, want) {
					t.Errorf("the new source has %q, want %q", got, want)
				}
				w.failOver()
				w.failBackWith("keep")
				w.awaitPasses()
				if c.tail == "keep" {
					w.says(w.must("status"), "late-reader skips 1 record that only the source has")
				}
				w.omits(w.must("failover", "plan", "dr")+w.must("status"), "never copied")
				if c.tail == "forward" {
					w.omits(w.must("groups", "show", "late-reader", "--link", "dr"), "never copied")
				}
			})
		})
	}
}
