package e2e

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

// Somebody deletes twelve topics of the source by a pattern, while the link runs. They come back complete, also when the run is
// killed in the middle: partitions, settings, records and groups. The link goes on with them as with the one that was left, copies
// nothing twice, and translates exactly. One of them was made again by a client that went on writing: its new records stay too.
func TestFailback_TopicsDeletedByPattern(t *testing.T) {
	t.Parallel()
	src, dst := pair(t)
	prefix, group := kafkatest.TopicName(t)+"-", groupName("deleted")
	stays := kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: prefix + "stays"})
	var gone []string
	at := stands{}
	for i := range 12 {
		o := kafkatest.TopicOptions{Name: fmt.Sprintf("%sorders-%d", prefix, i), Partitions: int32(1 + i%3), Configs: map[string]string{"retention.ms": fmt.Sprint(900_000_000 + i)}}
		if i == 3 {
			o.Configs["cleanup.policy"] = "compact"
		}
		if i == 5 {
			o.Configs["message.timestamp.type"] = "LogAppendTime" // its records come back with the times that they had
		}
		gone = append(gone, kafkatest.Topic(t, src, o))
		grant(t, src, mayWrite(o.Name))
		for p := range o.Partitions {
			kafkatest.Produce(t, src, o.Name, p, ofKeys(o.Name, 30))
			kafkatest.Produce(t, src, o.Name, p, ofKeys(o.Name, 3), kafkatest.ProduceOptions{Txn: kafkatest.Abort})
			kafkatest.Produce(t, src, o.Name, p, ofKeys(o.Name, 20), kafkatest.ProduceOptions{Txn: kafkatest.Commit})
			at[laneKey(o.Name, p)] = int64(5 + i)
		}
	}
	at[laneKey(gone[0], 0)] = kafkatest.End(t, src, gone[0], 0)
	stand(t, src, group, at)
	c := linkBetween(src, dst, nil, keeping(group), "acls: {sync: true}")
	c.links[0].include = []string{beginning(prefix)}
	s := newService(t, c).start()
	s.equal(src, dst, append(gone, stays)...)
	onTarget := maps.Clone(at) // neither markers nor aborted records come before these positions, but for one
	onTarget[laneKey(gone[0], 0)] = 50
	s.awaitStands(dst, group, onTarget)
	kafkatest.Eventually(t, copyPatience, func() (bool, string) { // what may be read at once tells that the rest is noted too
		n := permissions(t, dst, gone...)
		return n == len(gone), fmt.Sprintf("the target has %d permissions", n)
	})
	ends, settings := logEnds(t, dst, gone...), settingsOf(t, src, gone)

	if _, err := src.Kadm().DeleteTopics(t.Context(), gone...); err != nil {
		t.Fatal(err)
	}
	revoke(t, src, mayWrite(gone[4:8]...)) // the others' stay, as brokers have it
	for _, topic := range gone {
		s.stopsAs(topic, 0, string(model.ReasonSourceDeleted))
	}
	again := gone[11]
	kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: again})
	fresh := []*kgo.Record{{Key: []byte("a"), Value: []byte("new 1")}, {Key: []byte("b"), Value: []byte("new 2")}}
	kafkatest.Produce(t, src, again, 0, fresh)

	pattern := exactly(prefix) + `orders-\d+`
	s.command("failback", "plan", s.link(), "--topics", pattern).show(t).want(t, 0).says(t, "12 topics")
	s.command("failback", "plan", s.link(), "--topics", exactly(stays)).want(t, 1).says(t, "there is nothing to recreate")
	if r := s.command(failsAt+"failover_after_copy:1", "failback", "run", s.link(), "--topics", pattern, "--yes"); r.code != -1 {
		t.Fatalf("it did not die: %s", r)
	}
	s.command("failback", "resume", s.link(), "--take-over", "--yes").show(t).want(t, 0)

	for _, topic := range append(gone, stays) {
		kafkatest.Produce(t, src, topic, 0, ofKeys(topic, 5))
	}
	s.equal(src, dst, append(slices.Clone(gone[:11]), stays)...)
	if now := settingsOf(t, src, gone); !slices.Equal(now, settings) {
		t.Errorf("the settings were\n%s\nand are\n%s", strings.Join(settings, "\n"), strings.Join(now, "\n"))
	}
	for _, topic := range gone[:11] {
		for p, end := range ends[topic] {
			s.translates(src, dst, topic, int32(p), 0)
			if now := kafkatest.End(t, dst, topic, int32(p)); p > 0 && now > end+3 { // markers of the seals
				t.Errorf("%s/%d ended at %d on the target and ends at %d: records were copied twice", topic, p, end, now)
			}
		}
	}
	s.sameRecords(src, dst, again, 50+len(fresh)+5)
	s.followsHome(src, dst, group, onTarget, again)
	s.stop()
}

func permissions(t *testing.T, c *kafkatest.Cluster, topics ...string) (n int) {
	t.Helper()
	got, err := c.Kadm().DescribeACLs(t.Context(), mayWrite(topics...))
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range got {
		n += len(r.Described)
	}
	return n
}

func mayWrite(topics ...string) *kadm.ACLBuilder {
	return kadm.NewACLs().ResourcePatternType(kadm.ACLPatternLiteral).Topics(topics...).Operations(kadm.OpRead, kadm.OpWrite).Allow("User:app").AllowHosts("*")
}

// ofKeys returns records with keys, which no other call makes.
func ofKeys(topic string, n int) []*kgo.Record {
	rs := make([]*kgo.Record, n)
	for i := range rs {
		rs[i] = &kgo.Record{Key: fmt.Appendf(nil, "%s-%d", groupName("k"), i), Value: []byte(topic), Timestamp: time.Now().Add(-time.Hour).Truncate(time.Second)}
	}
	return rs
}

// settingsOf returns the explicit settings of topics, and how many partitions they have.
func settingsOf(t *testing.T, c *kafkatest.Cluster, topics []string) (out []string) {
	t.Helper()
	got, err := c.Kadm().DescribeTopicConfigs(t.Context(), topics...)
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range got {
		for _, s := range r.Configs {
			if s.Source.String() == "DYNAMIC_TOPIC_CONFIG" {
				out = append(out, r.Name+" "+s.Key+"="+s.MaybeValue())
			}
		}
		out = append(out, fmt.Sprintf("%s has %d partitions and %d permissions", r.Name, partitions(t, c, r.Name), permissions(t, c, r.Name)))
	}
	slices.Sort(out)
	return out
}

// sameRecords waits until both clusters hold the same records of a topic's first partition, in whatever order, each once.
func (s *service) sameRecords(src, dst *kafkatest.Cluster, topic string, want int) {
	s.t.Helper()
	keys := func(c *kafkatest.Cluster) (out []string) {
		for _, r := range kafkatest.Read(s.t, c, topic, 0, true) {
			out = append(out, string(r.Key))
		}
		slices.Sort(out)
		return out
	}
	kafkatest.Eventually(s.t, copyPatience, func() (bool, string) {
		a, b := keys(src), keys(dst)
		return len(a) == want && slices.Equal(a, b), fmt.Sprintf("%s has %d records on the source and %d on the target, want %d", topic, len(a), len(b), want)
	})
}

// followsHome checks that a group stands on the source at the very records where it stood before, except for one topic, and that
// the link follows it from there.
func (s *service) followsHome(src, dst *kafkatest.Cluster, group string, onTarget stands, but string) {
	t := s.t
	t.Helper()
	on := standing(t, src, group)
	for lane, next := range onTarget { // the copies held nothing but records in front of these positions, as the new topics do
		topic, p := splitLane(t, lane)
		passed := slices.ContainsFunc(rawBatches(t, src, topic, p), func(b rawBatch) bool { return !b.control && b.base >= next && b.base < on[lane] })
		if topic != but && (on[lane] < next || passed) { // a marker may be passed: it ends a try that died
			t.Errorf("group %s stands at %d in %s, want %d", group, on[lane], lane, next)
		}
	}
	lane := laneKey(strings.TrimSuffix(but, "11")+"1", 1)
	topic, p := splitLane(t, lane)
	commitAt(t, src, group, topic, p, on[lane]+7)
	awaitCommitted(t, dst, group, topic, p, onTarget[lane]+7, groupPatience)
}
