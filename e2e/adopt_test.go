package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/api"
	"lockstep/internal/test/kafkatest"
)

func TestAdopt_ResumesAfterAnotherProgramsCopy(t *testing.T) {
	t.Parallel()
	src, dst := pair(t)
	synced := map[string]string{"max.message.bytes": "2000000"}
	topic := kafkatest.Topic(t, src, kafkatest.TopicOptions{Partitions: 2, Configs: synced}) // the second partition stays empty
	unrelated := kafkatest.Topic(t, src)
	kafkatest.Topic(t, dst, kafkatest.TopicOptions{Name: topic, Partitions: 2, Configs: synced})
	kafkatest.Topic(t, dst, kafkatest.TopicOptions{Name: unrelated})
	some := sequel()
	kafkatest.Produce(t, src, unrelated, 0, some(10))
	kafkatest.Produce(t, dst, unrelated, 0, some(10))
	kafkatest.Produce(t, src, topic, 0, some(1000))
	kafkatest.Produce(t, src, topic, 0, some(9), kafkatest.ProduceOptions{Txn: kafkatest.Abort})
	kafkatest.Produce(t, src, topic, 0, some(990))
	copyByHand(t, src, dst, topic, 0, 0, 1500)
	copyByHand(t, src, dst, topic, 0, 1400, 1800) // a replay
	prefix := groupName("adopt")
	behind, replayed, used, late := prefix+"-behind", prefix+"-replayed", prefix+"-used", prefix+"-late"
	for group, at := range map[string]int64{behind: 700, replayed: 1450, used: 800} {
		commitAt(t, src, group, topic, 0, at)
	}
	commitAt(t, dst, behind, topic, 0, 601)    // by the other program, which translates roughly
	commitAt(t, dst, replayed, topic, 0, 1700) // by a job that has moved, and commits without members
	commitAt(t, dst, used, topic, 0, 1200)
	member(t, dst, used, topic)
	s := newService(t, groupsBetween(src, dst, prefix, []string{topic, unrelated}))

	was := logEnds(t, dst, topic, unrelated)
	steps := stepsOf(t, s.command("run", "--adopt", "--dry-run", "-o", "json").want(t, 0))
	was.unchanged(t, logEnds(t, dst, topic, unrelated))
	if topics, err := kadm.NewClient(dst.Admin()).ListTopics(t.Context()); err != nil || topics.Has(stateTopic(s.link())) {
		t.Errorf("the dry run created the state topic, or: %v", err)
	}
	m := steps[s.laneName(topic, 0)].Match
	if len(steps) != 3 || m == nil || m.ResumeAt != 1800 || m.MappedFrom != 700 || !strings.Contains(steps[s.laneName(unrelated, 0)].Refused, "no match") {
		t.Fatalf("the plan is %+v, with match %+v", steps, m)
	}
	if unchecked := steps[s.laneName(topic, 1)].Unchecked; !strings.Contains(unchecked, "whether MirrorMaker 2 still runs") {
		t.Errorf("no Connect group exists, and the plan says %q", unchecked)
	}
	noted := make(map[string]int64)
	for _, n := range m.Notes {
		noted[n.Kind] += n.Records
	}
	if diff := cmp.Diff(map[string]int64{"duplicate": 100, "aborted": 9, "kept": 151 + 391, "forward": 0}, noted); diff != "" {
		t.Errorf("notes: %s", diff)
	}

	s.flags = []string{"--adopt"}
	s.start().copied(src, topic)
	p := readTakenOver(t, src, dst, topic, topic, 0)
	p.checkRecords(m)
	awaitCommitted(t, dst, behind, topic, 0, p.lastCopy(700), 30*time.Second)
	s.awaitGroupState(replayed, "exists_on_target", 30*time.Second)
	s.command("groups", "accept", replayed, "--yes").want(t, 0)
	awaitCommitted(t, dst, replayed, topic, 0, p.lastCopy(1450), 30*time.Second)
	s.awaitGroupState(used, "active_on_target", 30*time.Second)
	commitAt(t, src, late, topic, 0, 300)
	awaitCommitted(t, dst, late, topic, 0, 0, 30*time.Second)
	if got := s.translate(false, topic, 0, 300)[0]; !got.Unmapped || got.NeverCopied != 0 {
		t.Errorf("an offset before the map translates to %+v", got)
	}
	stopped := s.stopsAs(unrelated, 0, "not_empty")
	if checkRemedy(t, stopped.Remedy); !strings.Contains(stopped.Detail, "no match") || strings.Contains(stopped.Remedy, "--match") {
		t.Errorf("the unrelated topic shows %+v", stopped.Lane)
	}
	plan := s.command("failover", "plan", s.link(), "--topics", topic).says(t, "before the offset map", late)
	if strings.Contains(plan.stdout, "never copied") {
		t.Errorf("the failover plan takes unmapped records for missing: %s", plan)
	}
	s.stop()
}

func TestAdopt_AfterTheStateTopicWasDeleted(t *testing.T) {
	t.Parallel()
	src, dst := pair(t)
	topic, some, group := kafkatest.Topic(t, src), sequel(), groupName("app")
	for range 3 {
		kafkatest.Produce(t, src, topic, 0, some(200), kafkatest.ProduceOptions{Txn: kafkatest.Commit})
	}
	commitAt(t, src, group, topic, 0, 500)
	s := newService(t, groupsBetween(src, dst, group, []string{topic}))
	s.once(0)
	deleteTopic(t, dst, stateTopic(s.link()))
	kafkatest.Produce(t, src, topic, 0, some(50))
	commitAt(t, src, group, topic, 0, 620)

	name := s.link() + ":" + topic
	if l := s.start().stopsAs(topic, 0, "not_empty"); !strings.Contains(l.Remedy, "lockstep topics adopt "+name+" --match") {
		t.Errorf("the remedy is %q", l.Remedy)
	}
	s.command("topics", "adopt", name, "--match", "--from", "earliest", "--dry-run").want(t, 0).says(t, s.laneName(topic, 0), " 602 ", "1 partition to adopt")
	s.stopsAs(topic, 0, "not_empty")
	s.command("topics", "adopt", name, "--match", "--from", "earliest", "--yes").want(t, 0).says(t, "adopted 1 of 1")
	s.equal(src, dst, topic)
	s.translates(src, dst, topic, 0, 0)
	awaitCommitted(t, dst, group, topic, 0, s.translateOne(topic, 0, 620), 30*time.Second)
	s.stop()
}

func TestAdopt_KilledAtEachStep(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	topic := halfCopied(t, src, dst, 1)
	s := newService(t, linkBetween(src, dst, []string{topic}))
	s.flags = []string{"--adopt"}
	for _, point := range []string{"before_adopted_map:1", "after_adopted_map:1", "after_seal:1", "before_open:1", "after_open:1"} {
		s.launch("LOCKSTEP_FAILPOINT=" + point)
		s.diesByItself(t, point)
		if n := len(kafkatest.Read(t, dst, topic, 0, true)); n != 60 {
			t.Fatalf("after %s the target holds %d records", point, n)
		}
	}
	s.flags = nil
	s.start().equal(src, dst, topic)
	s.translates(src, dst, topic, 0, 0)
	s.stop()
}

// The producer of one topic keeps writing, and that of another has left a transaction open.
func TestAdopt_WaitsForTheProducer(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	written, open := halfCopied(t, src, dst, 1), halfCopied(t, src, dst, 1)
	killed, err := kgo.NewClient(kgo.SeedBrokers(dst.Brokers()...), kgo.TransactionalID(open), kgo.TransactionTimeout(5*time.Minute), kgo.DisableClientMetrics())
	if err != nil {
		t.Fatal(err)
	}
	defer killed.Close()
	if err := killed.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	if err := killed.ProduceSync(t.Context(), &kgo.Record{Topic: open, Value: []byte("never committed")}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	s := newService(t, linkBetween(src, dst, []string{written, open}))
	s.flags = []string{"--adopt"}
	s.start()
	kafkatest.Eventually(t, copyPatience, func() (bool, string) {
		copyByHand(t, src, dst, written, 0, 59, 60)
		l := s.lane(written, 0)
		return l.State == "retrying" && strings.Contains(l.Detail, "another producer is active"), fmt.Sprintf("%+v", l.Lane)
	})
	s.awaitLane(open, 0, copyPatience, func(l api.LaneDetail) bool {
		return l.State == "retrying" && strings.Contains(l.Detail, "a transaction is open")
	})
	end := kafkatest.End(t, dst, written, 0)
	s.copied(src, written)
	kafkatest.MustEqual(t, src, dst, same(written), kafkatest.CompareOptions{SrcFrom: map[int32]int64{0: 60}, DstFrom: map[int32]int64{0: end}})
	if err := killed.EndTransaction(t.Context(), kgo.TryAbort); err != nil {
		t.Fatal(err)
	}
	s.copied(src, open)
	if n := len(kafkatest.Read(t, dst, open, 0, true)); n != 100 {
		t.Errorf("the target holds %d committed records, want 100", n)
	}
	s.stop()
}

func TestAdopt_Once(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	topic := halfCopied(t, src, dst, 20)
	synced := map[string]string{"max.message.bytes": "2000000"}
	setTopic(t, src, topic, synced)
	setTopic(t, dst, topic, synced)
	s := newService(t, linkBetween(src, dst, []string{topic}))
	s.command("run", "--adopt", "--once").want(t, 0).says(t, "copied 800 records")
	kafkatest.MustEqual(t, src, dst, same(topic))

	// A config that the other program had synced is Lockstep's now.
	setTopic(t, src, topic, map[string]string{"max.message.bytes": "3000000"})
	s.once(0)
	kafkatest.Eventually(t, copyPatience, func() (bool, string) {
		got := setting(t, dst, topic, "max.message.bytes")
		return got == "3000000", "max.message.bytes is " + got
	})
}

func TestAdopt_ThreeNodes(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	ordered, automatic := halfCopied(t, src, dst, 6), halfCopied(t, src, dst, 6)
	base := linkBetween(src, dst, []string{ordered, automatic})
	base.links[0].name = linkName()
	c := &trio{t: t, src: src, dst: dst, topics: []string{ordered, automatic}}
	c.filesOf(base)
	c.start(0, 1, 2)
	s := c.nodes[0]
	kafkatest.Eventually(t, copyPatience, func() (bool, string) {
		stopped := s.command("lanes", "list", "--state", "stopped").stdout
		return strings.Count(stopped, ordered+"/") >= 6 && strings.Count(stopped, automatic+"/") >= 6, stopped
	})
	s.command("topics", "adopt", "--match", ordered, "--yes").want(t, 0).says(t, "adopted 6 of 6")
	s.equal(src, dst, ordered)
	for _, n := range c.nodes {
		n.kill()
		n.flags = []string{"--adopt"}
	}
	c.start(0, 1, 2)
	s.equal(src, dst, ordered, automatic)
}
