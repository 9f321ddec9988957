package e2e

import (
	"fmt"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/test/kafkatest"
)

// freeName deletes a topic and waits until its name can be used again: ZooKeeper keeps it longer than the brokers' metadata.
func freeName(t *testing.T, c kafkatest.Target, topic string) {
	t.Helper()
	deleteTopic(t, c, topic)
	kafkatest.Eventually(t, copyPatience, func() (bool, string) {
		got, err := kadm.NewClient(c.Admin()).ValidateCreateTopics(t.Context(), 1, 1, nil, topic)
		return err == nil && got[topic].Err == nil, fmt.Sprint(err, got[topic].Err)
	})
}

// recreate deletes a topic, creates it again, and writes records to its first partition.
func recreate(t *testing.T, c kafkatest.Target, topic string, partitions int32, records int) {
	t.Helper()
	freeName(t, c, topic)
	kafkatest.Topic(t, c, kafkatest.TopicOptions{Name: topic, Partitions: partitions})
	if records > 0 {
		kafkatest.Produce(t, c, topic, 0, sequel()(records))
	}
}

// suspended keeps the service from fetching, so that no response shows it that a topic is missing.
func suspended(s *service) (comeBack func()) {
	s.now().signal(s.t, syscall.SIGSTOP)
	rest(s.t.Context(), time.Second) // outlasts the poll that is in flight
	return func() { s.now().signal(s.t, syscall.SIGCONT) }
}

// twoTopicsBetween starts a service that has copied 100 records of a topic that something will happen to, and of one that must keep copying.
func twoTopicsBetween(t *testing.T, src, dst kafkatest.Target, partitions int32, more ...string) (s *service, lost, healthy string) {
	t.Helper()
	lost, healthy = kafkatest.Topic(t, src, kafkatest.TopicOptions{Partitions: partitions}), kafkatest.Topic(t, src)
	for p := range partitions {
		kafkatest.Produce(t, src, lost, p, sequel()(100))
	}
	kafkatest.Produce(t, src, healthy, 0, sequel()(100))
	s = newService(t, linkBetween(src, dst, []string{lost, healthy}, more...)).start()
	s.repeats = 6 // each lane is sealed and opened on its own
	s.equal(src, dst, lost, healthy)
	return s, lost, healthy
}

// A source that offers only what Kafka 2.7 does is copied, and a topic that is refilled past the cursor between two fetches stops its lane.
func TestByName_CopiesAndNoticesARefill(t *testing.T) {
	t.Parallel()
	_, dst := pair(t)
	src := kafkatest.NewFake(t, kfake.NumBrokers(1), kafkatest.WithoutTopicIDs())
	s, lost, healthy := twoTopicsBetween(t, src, dst, 1)
	s.kill()
	s.start().goesOn(src, dst, healthy)
	s.awaitLane(lost, 0, copyPatience, isCopying)
	comeBack := suspended(s)
	recreate(t, src, lost, 1, 300)
	comeBack()
	s.stopsAs(lost, 0, "recreated")
	s.goesOn(src, dst, healthy)
	if n := len(kafkatest.Read(t, dst, lost, 0, true)); n != 100 {
		t.Errorf("the mirror has %d records, want the old topic's 100", n)
	}
}

// A source topic without an id is recreated. Its lane stops, its groups and configs are not synced, and `topics accept` appends it.
func TestByName_SourceRecreated(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	ways := awayWays()
	ways["frozen"] = suspended
	for _, c := range []struct {
		away    string
		records int
	}{{"running", 300}, {"frozen", 300}, {"frozen", 30}, {"stopped", 100}, {"stopped", 0}, {"killed", 300}} {
		t.Run(fmt.Sprint(c.away, " ", c.records), func(t *testing.T) {
			t.Parallel()
			_, dst := pair(t)
			src, group := oldKafka(t), groupName("billing")
			s, lost, healthy := twoTopicsBetween(t, src, dst, 1, keeping(group))
			commitAt(t, src, group, lost, 0, 10)
			awaitCommitted(t, dst, group, lost, 0, 10, groupPatience)
			comeBack := ways[c.away](s)
			recreate(t, src, lost, 1, c.records)
			setTopic(t, src, lost, map[string]string{"delete.retention.ms": "12345678"})
			commitAt(t, src, group, lost, 0, int64(min(c.records, 20)))
			if c.away == "stopped" {
				if j := s.verdict(); !j.names("recreated") {
					t.Errorf("the plan does not name the recreated topic: %s", j)
				}
			}
			comeBack()
			l := s.stopsAs(lost, 0, "recreated")
			s.goesOn(src, dst, healthy)
			commitAt(t, src, group, healthy, 0, 5)
			awaitCommitted(t, dst, group, healthy, 0, 5, groupPatience)
			if at, end := committedAt(t, dst, group, lost, 0), kafkatest.End(t, dst, lost, 0); at != 10 || end != 100 {
				t.Errorf("the mirror ends at %d and the group is at %d, want 100 and 10 as before", end, at)
			}
			if got := setting(t, dst, lost, "delete.retention.ms"); got == "12345678" {
				t.Error("the mirror got a config of the new topic")
			}
			s.follow(l, "topics accept")
			kafkatest.Produce(t, src, lost, 0, sequel()(50))
			s.acceptedAnew(src, dst, lost, c.records+50)
			s.kill()
			s.start()
			kafkatest.Produce(t, src, lost, 0, sequel()(20))
			s.acceptedAnew(src, dst, lost, c.records+70)
		})
	}
}

// A planned failover reads the committed offsets from the source. Those of a recreated topic mean nothing in the old offset map.
func TestFailover_PlannedIgnoresOffsetsOfARecreatedTopic(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	for _, how := range []string{"by id", "by name"} {
		t.Run(how, func(t *testing.T) {
			t.Parallel()
			src, dst := pair(t)
			if how == "by name" {
				src = oldKafka(t)
			}
			group := groupName("billing")
			s, lost, _ := twoTopicsBetween(t, src, dst, 1, keeping(group))
			commitAt(t, src, group, lost, 0, 10)
			awaitCommitted(t, dst, group, lost, 0, 10, groupPatience)
			s.stop()
			recreate(t, src, lost, 1, 100)
			commitAt(t, src, group, lost, 0, 60)
			s.command("failover", "run", s.link(), "--planned", "--quiet", "0.5", "--force", "--yes").want(t, 0)
			if at := committedAt(t, dst, group, lost, 0); at != 10 {
				t.Errorf("the group is at %d on the mirror, want 10 as before", at)
			}
		})
	}
}

// Only the timestamps tell the new topic from the old one, and it lacks a partition.
func TestByName_SourceRefilledWithTheSameValues(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	_, dst := pair(t)
	src := oldKafka(t)
	s, lost, _ := twoTopicsBetween(t, src, dst, 2)
	var again []*kgo.Record
	for _, r := range kafkatest.Read(t, src, lost, 0, true) {
		again = append(again, &kgo.Record{Key: r.Key, Value: r.Value, Headers: r.Headers, Timestamp: r.Timestamp.Add(time.Second)})
	}
	comeBack := suspended(s)
	recreate(t, src, lost, 1, 0)
	kafkatest.Produce(t, src, lost, 0, append(again, sequel()(10)...))
	comeBack()
	s.stopsAs(lost, 0, "recreated")
	s.stopsAs(lost, 1, "source_deleted")
}

// A source topic without an id is deleted, and restored from its mirror while the link runs.
func TestByName_DeletedSourceIsRestored(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	_, dst := pair(t)
	src := oldKafka(t)
	for name, refill := range map[string]int{"deleted": -1, "recreated": 0} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, lost, _ := twoTopicsBetween(t, src, dst, 1)
			s.awaitStoredCursor(lost, 0) // the command compares the records up to it
			if refill < 0 {
				deleteTopic(t, src, lost)
				s.stopsAs(lost, 0, "source_deleted")
			} else {
				recreate(t, src, lost, 1, refill)
				s.stopsAs(lost, 0, "recreated")
			}
			s.command("failback", "run", s.link(), "--topics", exactly(lost), "--yes").show(t).want(t, 0)
			s.awaitLane(lost, 0, copyPatience, isCopying)
			s.goesOn(src, dst, lost)
			s.translates(src, dst, lost, 0, 0)
		})
	}
}

// awaitStoredCursor waits until the state topic says that a partition's first 100 records are copied.
func (s *service) awaitStoredCursor(topic string, partition int32) {
	s.t.Helper()
	kafkatest.Eventually(s.t, copyPatience, func() (bool, string) {
		got := s.translate(false, topic, partition, 99)[0]
		return got.State == "exact", shortly(got)
	})
}

// A mirror without an id is deleted or recreated. Its lanes stop, and `lanes rebuild` copies it again.
func TestByName_MirrorRecreated(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	ways := awayWays()
	ways["frozen"] = suspended
	for _, c := range []struct {
		away       string
		partitions int32 // 0: it is only deleted
		records    int
	}{{"running", 0, 0}, {"frozen", 2, 0}, {"frozen", 2, 300}, {"stopped", 2, 100}, {"killed", 1, 30}} {
		t.Run(fmt.Sprint(c.away, " ", c.partitions, " ", c.records), func(t *testing.T) {
			t.Parallel()
			src, _ := pair(t)
			dst := oldKafka(t)
			s, lost, healthy := twoTopicsBetween(t, src, dst, 2)
			s.awaitStoredCursor(lost, 1)
			comeBack := ways[c.away](s)
			if c.partitions == 0 {
				deleteTopic(t, dst, lost)
			} else {
				recreate(t, dst, lost, c.partitions, c.records)
			}
			if c.away == "stopped" {
				if j := s.verdict(); !j.names("target_lost") {
					t.Errorf("the plan does not name the lost mirror: %s", j)
				}
			}
			comeBack()
			s.stopsAs(lost, 0, "target_lost")
			l := s.stopsAs(lost, 1, "target_lost")
			s.goesOn(src, dst, healthy)
			if c.partitions > 0 && kafkatest.End(t, dst, lost, 0) != int64(c.records) {
				t.Error("Lockstep wrote to the new topic")
			}
			s.order(l, "lanes", "rebuild", "--link", s.link(), "--all")
			s.rebuilt(src, dst, lost)
		})
	}
}

// The state topic of a target without ids is recreated under a running link, which stops.
func TestByName_StateTopicRecreated(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, _ := pair(t)
	dst := oldKafka(t)
	s, lost, _ := twoTopicsBetween(t, src, dst, 1)
	comeBack := suspended(s)
	freeName(t, dst, stateTopic(s.link()))
	kafkatest.Topic(t, dst, kafkatest.TopicOptions{Name: stateTopic(s.link()), Partitions: 16, Configs: map[string]string{"cleanup.policy": "compact"}})
	comeBack()
	s.stopsAs(lost, 0, "state_lost")
}

// Compaction removes the newest copied record of two topics while Lockstep is stopped. Older records tell which one was recreated.
func TestByName_CompactionIsNoRecreation(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	_, dst := pair(t)
	src := oldKafka(t)
	write := func(topic, value string, from, to int) {
		var rs []*kgo.Record
		for key := from; key < to; key++ {
			rs = append(rs, &kgo.Record{Key: fmt.Append(nil, key), Value: []byte(value), Timestamp: time.Now().Add(-time.Hour)})
		}
		kafkatest.Produce(t, src, topic, 0, rs)
	}
	kept, lost := kafkatest.CompactedTopic(t, src, kafkatest.TopicOptions{}), kafkatest.CompactedTopic(t, src, kafkatest.TopicOptions{})
	write(kept, "old", 0, 100)
	write(lost, "old", 0, 100)
	s := newService(t, linkBetween(src, dst, []string{kept, lost})).start()
	s.equal(src, dst, kept, lost)
	s.stop()
	freeName(t, src, lost)
	kafkatest.CompactedTopic(t, src, kafkatest.TopicOptions{Name: lost})
	write(lost, "new", 0, 100)
	for _, topic := range []string{kept, lost} {
		write(topic, "newer", 90, 100)
		kafkatest.Compact(t, src, topic, 0)
	}
	s.start().copied(src, kept)
	s.stopsAs(lost, 0, "recreated")
}

// A broker comes back without the end of a log, and other records take its place. With one broker there is no
// election that would show it. The lane stops as diverged, since accepting the topic would copy its older records twice.
func TestByName_TruncationIsNoRecreation(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	_, dst := pair(t)
	src := kafkatest.Start(t, kafkatest.Options{Version: kafkatest.Kafka27})
	s, cut, _ := twoTopicsBetween(t, src, dst, 1)
	kafkatest.Produce(t, src, cut, 0, sequel()(20))
	s.copied(src, cut)
	s.stop()
	src.Stop(t, 1)
	src.CutLog(t, 1, cut, 0, 100)
	src.Restart(t, 1)
	kafkatest.AwaitLeaders(t, src, cut)
	kafkatest.Produce(t, src, cut, 0, sequel()(50))
	s.start().stopsAs(cut, 0, "diverged")
	if n := len(kafkatest.Read(t, dst, cut, 0, true)); n != 120 {
		t.Errorf("the mirror has %d records, want the 120 from before", n)
	}
}
