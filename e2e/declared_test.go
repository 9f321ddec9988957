package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/test/kafkatest"
)

// declared is a pair of links over topics that a tool declares on both clusters.
type declared struct {
	*round
	definitions []kafkatest.TopicOptions
	topics      []string
}

// newDeclared declares a topic for each of the configs, on the source only.
func newDeclared(t *testing.T, configs ...map[string]string) *declared {
	t.Helper()
	src, dst := pair(t)
	r, c := newRound(t, src, dst, 1)
	d := &declared{round: r}
	for i, values := range configs {
		d.topics = append(d.topics, fmt.Sprint(r.topic, "-", i))
		d.definitions = append(d.definitions, kafkatest.TopicOptions{Name: d.topics[i], Partitions: 1, Configs: values})
	}
	for i := range c.links {
		c.links[i].include = []string{beginning(r.topic + "-")}
	}
	kafkatest.Declare(t, src, d.definitions...)
	r.s = newService(t, c)
	r.s.repeats = 12 // each rebuild, restore and failback starts a term
	return d
}

func (d *declared) reconcile(clusters ...*kafkatest.Cluster) {
	d.t.Helper()
	for _, c := range clusters {
		kafkatest.Declare(d.t, c, d.definitions...)
	}
}

// copies writes to every partition, and compares the clusters.
func (d *declared) copies(s *service, from, to *kafkatest.Cluster) {
	d.t.Helper()
	for _, o := range d.definitions {
		for p := range o.Partitions {
			kafkatest.Produce(d.t, from, o.Name, p, ofKeys(o.Name, 10))
		}
	}
	s.equal(from, to, d.topics...)
}

// recreate deletes the topics, has the tool create them again, and waits for their lanes to stop.
func (d *declared) recreate(c *kafkatest.Cluster, reason string) {
	d.t.Helper()
	if _, err := c.Kadm().DeleteTopics(d.t.Context(), d.topics...); err != nil {
		d.t.Fatal(err)
	}
	d.reconcile(c)
	for _, o := range d.definitions {
		for p := range o.Partitions {
			d.s.stopsAs(o.Name, p, reason)
		}
	}
}

// thereAndBack fails over and back twice. The tool reconciles before each failback.
func (d *declared) thereAndBack() {
	d.t.Helper()
	from, to := d.src, d.dst
	for _, links := range [][2]*service{{d.s, d.back()}, {d.back(), d.s}} {
		d.turns("failover", "run", links[0].link(), "--planned", "--quiet", "0.5")
		d.reconcile(from, to)
		from, to = to, from
		kafkatest.Produce(d.t, from, d.topics[0], 0, ofKeys("before the failback", 5))
		d.turns("failback", "run", links[0].link(), "--quiet", "0.5")
		d.copies(links[1], from, to)
	}
}

func TestTopics_DeclaredByAnotherTool(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	d := newDeclared(t, nil, map[string]string{"max.message.bytes": "3000000"}, map[string]string{"cleanup.policy": "compact"},
		map[string]string{"retention.ms": "7200000"})
	src, dst, s := d.src, d.dst, d.s
	kafkatest.Declare(t, dst, d.definitions[:2]...) // Lockstep is the first to create the others
	d.copies(s.start(), src, dst)

	d.definitions[0].Partitions++
	d.reconcile(dst, src)
	d.definitions[2].Partitions++
	d.reconcile(src, dst)
	put(t, ownClient(t, src, kgo.ProducerBatchMaxBytes(4<<20)), d.topics[1], 0, []*kgo.Record{{Value: noise(2_000_000, 1)}})
	d.copies(s, src, dst)
	s.command("topics", "diff", s.link()).show(t).want(t, 0)

	d.recreate(dst, "target_lost")
	d.turns("lanes", "rebuild", "--link", s.link(), "--all")
	d.copies(s, src, dst)
	d.reconcile(dst)

	d.recreate(src, "recreated")
	d.turns("failback", "run", s.link(), "--topics", ".*")
	if n := kafkatest.Declare(t, src, d.definitions...); n > 0 {
		t.Errorf("%d configs of the restored topics differ from their definitions", n)
	}
	d.copies(s, src, dst)
	d.thereAndBack()
	s.stop()
}

func TestTopics_DeclaredWithLogAppendTime(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	d := newDeclared(t, map[string]string{"message.timestamp.type": "LogAppendTime"})
	src, dst, s, topic := d.src, d.dst, d.s, d.topics[0]
	d.reconcile(dst)
	d.copies(s.start(), src, dst)

	d.reconcile(dst)
	if v := s.verdict(); v.safe != "yes" || !v.names(topic, "have it ignore message.timestamp.type") {
		t.Errorf("after the tool's revert: %s", v)
	}
	d.turns("topics", "sync", s.link()+":"+topic)
	kafkatest.AwaitApplied(t, dst)
	d.copies(s, src, dst)

	d.reconcile(dst)
	kafkatest.Produce(t, src, topic, 0, ofKeys(topic, 1))
	kafkatest.Eventually(t, copyPatience, func() (bool, string) {
		return strings.Contains(s.now().log(), "the target replaces the timestamps"), "the log does not name the replaced timestamp"
	})
	d.recreate(dst, "target_lost")
	d.turns("lanes", "rebuild", "--link", s.link(), "--all")
	d.copies(s, src, dst)

	d.recreate(src, "recreated")
	if r := s.command(failsAt+"failover_copy:1", "failback", "run", s.link(), "--topics", ".*", "--yes"); r.code != -1 {
		t.Fatalf("it did not die: %s", r)
	}
	d.reconcile(src)
	d.turns("failback", "resume", s.link(), "--take-over")
	d.copies(s, src, dst)
	d.thereAndBack()
	s.stop()
}
