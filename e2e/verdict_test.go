package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"lockstep/internal/test/kafkatest"
)

// A committed offset on the target that is ahead of the source's makes the verdict "no" everywhere, and the printed command clears it.
func TestVerdict_GroupAheadOnTheTarget(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	topic, group := kafkatest.Topic(t, src), groupName("billing")
	kafkatest.Produce(t, src, topic, 0, kafkatest.Records(100, 1))
	stand(t, src, group, at(topic, 0, 5))
	s := newService(t, groupsBetween(src, dst, group, []string{topic})).start()
	s.awaitStands(dst, group, at(topic, 0, 5))
	stand(t, dst, group, at(topic, 0, 50))
	s.awaitVerdicts("no", group, "skips 45 records")
	if safe := s.metric("lockstep_failover_safe"); safe != 0 {
		t.Errorf("lockstep_failover_safe is %v", safe)
	}
	s.command("status").want(t, 0).says(t, "safe to fail over: no", "skips 45 records")
	s.command("validate").says(t, "safe: no")
	s.command("failover", "run", s.link(), "--yes").want(t, 3)

	stand(t, src, group, at(topic, 0, 20)) // the source moves on while the target is not synced
	s.awaitVerdicts("no", group, "skips 30 records")
	s.stop()
	gone := s.withoutSource()
	reset := remedyArgs(t, s.planWith(gone).because[0], "offsets reset", " moves it back")
	lockstep(t, append(reset, "--yes", "-c", gone)...).want(t, 0)
	stillStands(t, dst, group, at(topic, 0, 20))
	if j := s.planWith(gone); j.safe != "yes" {
		t.Errorf("after the remedy:\n%s", j)
	}
}

// Adopting a topic names its consequence in the adopt plan, in gaps and in the failover plan.
func TestVerdict_AdoptedFromLatest(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	topic, group := kafkatest.Topic(t, src), groupName("billing")
	kafkatest.Topic(t, dst, kafkatest.TopicOptions{Name: topic})
	kafkatest.Produce(t, src, topic, 0, kafkatest.Records(1029, 1))
	kafkatest.Produce(t, dst, topic, 0, kafkatest.Records(1029, 1))
	stand(t, src, group, at(topic, 0, 5))
	healthy := kafkatest.Topic(t, src)
	s := newService(t, groupsBetween(src, dst, group, []string{topic, healthy})).start()
	s.stopsAs(topic, 0, "not_empty")
	s.awaitLane(healthy, 0, groupPatience, func(l laneDetail) bool { return l.LagRecords != nil })
	if rpo := s.linkStatus().RPO; rpo.Records != nil || rpo.UnknownLanes != 1 {
		t.Errorf("the link is %s records behind with %d unknown lanes, want unknown and 1", offset(rpo.Records), rpo.UnknownLanes)
	}
	s.awaitVerdicts("no", topic, "lockstep topics adopt")
	name := s.link() + ":" + topic
	s.command("topics", "adopt", name, "--dry-run", "-o", "json").want(t, 0).says(t, "0 to 1028", "twice")
	s.command("topics", "adopt", name, "--from", "latest", "--yes", "-o", "json").want(t, 0).says(t, `"leaves": 1029`, "skips them")
	s.wantGaps(topic + "/0 0-1029 adopted")
	s.awaitVerdicts("yes", topic+"/0 offsets 0 to 1028", "adopted")
	s.awaitVerdicts("yes", group, "skips 1024 offsets")
}

// Records that are deleted from a mirror while the source has them make the verdict "no" until the printed rebuild has run.
func TestVerdict_RecordsDeletedFromTheMirror(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	topic := kafkatest.Topic(t, src)
	kafkatest.Produce(t, src, topic, 0, kafkatest.Records(100, 1))
	s := newService(t, linkBetween(src, dst, []string{topic})).start()
	s.copied(src, topic)
	deleteBefore(t, src, topic, 0, 10)
	deleteBefore(t, dst, topic, 0, 40)
	s.awaitVerdicts("no", topic+"/0 offsets 10 to 39", "deleted from the mirror")
	s.command(append(remedyArgs(t, s.verdict().because[0], "lanes rebuild", " copies"), "--yes")...).want(t, 0)
	s.copied(src, topic)
	if got := kafkatest.Read(t, dst, topic, 0, true); len(got) != 90 {
		t.Errorf("the mirror has %d records, want the source's 90", len(got))
	}
	s.awaitVerdicts("yes")
}

// A recreated source topic has no known lag, and is found by the plan also when no service runs.
func TestVerdict_RecreatedSourceTopic(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	topic := kafkatest.Topic(t, src)
	kafkatest.Produce(t, src, topic, 0, kafkatest.Records(100, 1))
	s := newService(t, linkBetween(src, dst, []string{topic})).start()
	s.copied(src, topic)
	s.stop()
	recreateTopic(t, src, topic, 1)
	kafkatest.Produce(t, src, topic, 0, kafkatest.Records(10, 2))
	if j := s.verdict(); j.safe != "no" || !j.names(topic, "recreated") {
		t.Errorf("without a service:\n%s", j)
	}
	s.start()
	s.stopsAs(topic, 0, "recreated")
	s.awaitVerdicts("no", topic, "recreated")
	if l, rpo := s.lane(topic, 0), s.linkStatus().RPO; l.LagRecords != nil || rpo.Records != nil {
		t.Errorf("the lane is %s records behind and the link %s, want unknown", offset(l.LagRecords), offset(rpo.Records))
	}
}

func recreateTopic(t testing.TB, c kafkatest.Target, topic string, partitions int32) {
	t.Helper()
	deleteTopic(t, c, topic)
	kafkatest.Eventually(t, 30*time.Second, func() (bool, string) {
		_, err := kadm.NewClient(c.Admin()).CreateTopic(t.Context(), partitions, 1, nil, topic)
		return err == nil, fmt.Sprint(err)
	})
	kafkatest.AwaitLeaders(t, c, topic)
}

// An unplanned failover names the topics with transactions and the Kafka Streams application; a planned one has no need to.
func TestVerdict_ExactlyOnceIsNamed(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	app := kafkatest.TopicName(t)
	input := kafkatest.Topic(t, src)
	changelog := kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: app + "-counts-changelog"})
	kafkatest.Produce(t, src, input, 0, kafkatest.Records(10, 1))
	kafkatest.Produce(t, src, changelog, 0, kafkatest.Records(10, 2), kafkatest.ProduceOptions{Txn: kafkatest.Commit})
	stand(t, src, app, at(input, 0, 10))
	s := newService(t, groupsBetween(src, dst, app, []string{input, changelog})).start()
	s.awaitVerdicts("yes", "topic "+changelog, "exactly-once does not carry over")
	s.awaitVerdicts("yes", "Kafka Streams application "+app, "too high")
	if j := s.verdict("--planned"); j.safe != "yes" || j.names("exactly") {
		t.Errorf("planned:\n%s", j)
	}
}

// Commits, new groups, new topics and new partitions are normal life: the plan says yes every time.
func TestVerdict_BusyHealthyLink(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	prefix := kafkatest.TopicName(t)
	topic := kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: prefix + "-0"})
	kafkatest.Produce(t, src, topic, 0, kafkatest.Records(5000, 1))
	stand(t, src, prefix+"-busy", at(topic, 0, 1))
	c := groupsBetween(src, dst, prefix, nil)
	c.links[0].include = []string{beginning(prefix)}
	s := newService(t, c).start()
	s.awaitStands(dst, prefix+"-busy", at(topic, 0, 1))
	s.awaitVerdicts("yes")
	stop, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		tick := time.NewTicker(20 * time.Millisecond)
		defer tick.Stop()
		for next := int64(2); next < 5000; next++ {
			var os kadm.Offsets
			os.AddOffset(topic, 0, next, -1)
			_ = kadm.NewClient(src.Admin()).CommitAllOffsets(t.Context(), prefix+"-busy", os) // the next commit replaces a failed one
			select {
			case <-stop:
				return
			case <-tick.C:
			}
		}
	}()
	defer func() { close(stop); <-stopped }()
	for i := 1; i <= 30; i++ {
		if i%10 == 0 {
			added := kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: fmt.Sprintf("%s-%d", prefix, i)})
			kafkatest.Produce(t, src, added, 0, kafkatest.Records(5, uint64(i)))
			stand(t, src, fmt.Sprintf("%s-g%d", prefix, i), stands{laneKey(added, 0): 2, laneKey(topic, 0): 3})
			addPartitions(t, src, topic, 1+i/10)
		}
		if j := s.verdict(); j.safe != "yes" {
			t.Fatalf("plan %d:\n%s", i, j)
		}
		if j := s.statusVerdict(); j.safe != "yes" {
			t.Fatalf("status %d:\n%s", i, j)
		}
	}
}

// A planned failover also waits for a topic that is created after its plan was made.
func TestVerdict_PlannedFailoverWaitsForANewTopic(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	prefix := kafkatest.TopicName(t)
	first := kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: prefix + "-first"})
	kafkatest.Produce(t, src, first, 0, kafkatest.Records(10, 1))
	c := linkBetween(src, dst, nil)
	c.links[0].include = []string{beginning(prefix)}
	s := newService(t, c).start()
	s.copied(src, first)
	s.stop()
	run := startProcess(t, s.logs+"/failover.log", nil, "failover", "run", s.link(), "--planned", "--quiet", "8", "--yes", "-c", s.file)
	kafkatest.Eventually(t, time.Minute, func() (bool, string) { return strings.Contains(run.log(), "quiet: waits until"), run.log() })
	late := kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: prefix + "-late"})
	kafkatest.Produce(t, src, late, 0, kafkatest.Records(10, 2))
	kafkatest.Eventually(t, time.Minute, func() (bool, string) { return strings.Contains(run.log(), "drain: waits until"), run.log() })
	s.launch()
	if code, ended := run.wait(kafkatest.Deadline(time.Minute)); !ended || code != 0 {
		t.Fatalf("the failover ended: %v, with exit code %d\n%s", ended, code, run.log())
	}
	if !topicExists(t, dst, late) || len(kafkatest.Read(t, dst, late, 0, true)) != 10 {
		t.Errorf("the target lacks records of %s\n%s", late, run.log())
	}
}

// Both clusters are 70 ms away, and a mirror has more partitions than its source: the plan and status name the same.
func TestVerdict_FarClusters(t *testing.T) {
	kafkatest.Long(t)
	both := kafkatest.StartAll(t, kafkatest.Options{Proxied: true}, kafkatest.Options{Proxied: true})
	src, dst := both[0], both[1]
	topic, group := kafkatest.Topic(t, src), groupName("billing")
	kafkatest.Topic(t, dst, kafkatest.TopicOptions{Name: topic, Partitions: 2})
	kafkatest.Produce(t, src, topic, 0, kafkatest.Records(100, 1))
	stand(t, src, group, at(topic, 0, 40))
	s := newService(t, groupsBetween(src, dst, group, []string{topic})).start()
	s.awaitStands(dst, group, at(topic, 0, 40))
	src.Proxy(1).Delay(35 * time.Millisecond)
	dst.Proxy(1).Delay(35 * time.Millisecond)
	s.awaitVerdicts("yes", topic, "more partitions on the target")
	s.stop()
	stand(t, src, group+"-late", at(topic, 0, 10))
	if j := s.verdict(); j.names("could not be listed") || j.names("does not answer") || !j.names("no lockstep node has reported") {
		t.Errorf("the plan did not see the source's new group, or that no node syncs it:\n%s", j)
	}
}
