package e2e

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

// validateWarns wants one warning of validate to have all the words.
func (s *service) validateWarns(words ...string) {
	s.t.Helper()
	var all struct{ Checks []permissionCheck }
	decode(s.t, s.command("validate", "-o", "json"), &all)
	if !slices.ContainsFunc(all.Checks, func(c permissionCheck) bool { return c.Result == "warning" && hasAll(c.Detail, words) }) {
		s.t.Errorf("validate has no warning with %q: %+v", words, all.Checks)
	}
}

// A seal by transaction leaves its coordinator's epoch in the mirror, and the broker rejects direct markers with a lower one.
func TestHoles_AlterDeniedAndThenGranted(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, _ := pair(t)
	dst := kafkatest.Start(t, kafkatest.Options{Authorizer: true,
		Security: kafkatest.Security{SASL: "PLAIN", Users: map[string]string{"lockstep": "lockstep"}}})
	allow := func() *kadm.ACLBuilder { return aclOf().Allow("User:lockstep").AllowHosts("*") }
	grant(t, dst, allow().Topics("*").Groups("*").TransactionalIDs("*").Operations(kadm.OpAll))
	grant(t, dst, allow().Clusters().Operations(kadm.OpDescribe, kadm.OpDescribeConfigs))
	topic, farBelow, plain := kafkatest.Topic(t, src), kafkatest.Topic(t, src), topicStartingAt(t, src, 10_000)
	writeHoles(t, src, topic)
	abortRecords(t, src, farBelow, 110_000)
	writeHoles(t, src, farBelow)
	c := linkBetween(src, dst, []string{topic, farBelow, plain}, preserveOffsets)
	c.backupUser = "lockstep"
	s := newService(t, c)
	s.validateWarns(topic, "refuses markers")
	s.start().shiftedBelowZero(src, dst, topic, "holes")
	s.sameOffsets(src, dst, plain)

	s.kill()
	dst.Stop(t, 1)
	dst.Restart(t, 1) // raises the coordinator's epoch
	writeHoles(t, src, topic)
	s.start().shiftedBelowZero(src, dst, topic, "holes")
	s.sealsBy("transaction")
	s.stop()
	producers, err := dst.Kadm().DescribeProducers(t.Context(), kadm.TopicsSet{topic: {0: {}}})
	if err != nil || !slices.ContainsFunc(producers.SortedProducers(), func(p kadm.DescribedProducer) bool { return p.CoordinatorEpoch > 0 }) {
		t.Fatalf("the mirror has no coordinator epoch above 0: %+v, %v", producers, err)
	}

	grant(t, dst, allow().Clusters().Operations(kadm.OpAlter))
	granted := kafkatest.End(t, src, topic, 0)
	writeHoles(t, src, topic)
	writeHoles(t, src, farBelow)
	shifted := s.start().endsEqual(src, dst, topic)
	if last := shifted[len(shifted)-1]; last.src >= granted {
		t.Errorf("%+v is shifted, but ALTER was granted at offset %d", last, granted)
	}
	s.equal(src, dst, topic, farBelow)
	s.shiftedBelowZero(src, dst, farBelow, "holes")
	s.compared(0)
	s.stop()
}

func TestHoles_TargetWithoutWriteTxnMarkers(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	topic := kafkatest.Topic(t, src)
	writeHoles(t, src, topic)
	s := newService(t, linkBetween(src, kafkatest.NewRelay(t, dst, kmsg.WriteTxnMarkers), []string{topic}, preserveOffsets))
	s.validateWarns(topic, "refuses markers")
	s.start().equal(src, dst, topic)
	s.shiftedBelowZero(src, dst, topic, "holes")
	s.command("failover", "run", s.link(), "--force", "--reason", "no job stores offsets", "--yes").show(t).want(t, 0)
	s.stop()
}

func TestHoles_TooLargeToFill(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	fallsBack := func(s *service, topic string, cause model.ShiftCause) {
		s.t.Helper()
		s.shiftedBelowZero(src, dst, topic, cause)
		if end := kafkatest.End(s.t, dst, topic, 0); end > 1000 {
			s.t.Errorf("the mirror ends at offset %d, so the lane began to fill the hole", end)
		}
		s.stop()
	}
	t.Run("aborted records", func(t *testing.T) {
		topic := kafkatest.Topic(t, src)
		writeHoles(t, src, topic)
		abortRecords(t, src, topic, tooLargeAHole)
		writeHoles(t, src, topic)
		s := newService(t, linkBetween(src, dst, []string{topic}, preserveOffsets)).start()
		s.equal(src, dst, topic)
		fallsBack(s, topic, "too_many_holes")
	})
	t.Run("gap", func(t *testing.T) {
		s, topic := startAfterGap(t, src, dst, tooLargeAHole)
		fallsBack(s, topic, "gap")
	})
	t.Run("start of a compacted topic", func(t *testing.T) {
		topic := topicStartingAt(t, src, tooLargeAHole)
		setTopic(t, src, topic, map[string]string{"cleanup.policy": "compact"})
		s := newService(t, linkBetween(src, dst, []string{topic}, preserveOffsets))
		s.validateWarns(topic, "shifted")
		fallsBack(s.start(), topic, "not_padded")
	})
}

func TestHoles_MappedMirrorStaysShifted(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	topic := kafkatest.Topic(t, src)
	writeHoles(t, src, topic)
	mapped := newService(t, linkBetween(src, dst, []string{topic}))
	mapped.once(0)
	writeHoles(t, src, topic)
	c := linkBetween(src, dst, []string{topic}, preserveOffsets)
	c.links[0].name = mapped.link()
	s := newService(t, c).start()
	s.shiftedBelowZero(src, dst, topic, "mapped")
	s.stop()
}

// shiftedBelowZero wants the status to show a shift below zero in a topic of one partition, and the verdict to be no.
func (s *service) shiftedBelowZero(src, dst kafkatest.Target, topic string, cause model.ShiftCause) {
	s.t.Helper()
	s.settled(src, topic)
	by := kafkatest.End(s.t, dst, topic, 0) - kafkatest.End(s.t, src, topic, 0)
	if by >= 0 {
		s.t.Fatalf("%s is shifted by %d", topic, by)
	}
	s.awaitOffsets(topic, model.OffsetsShifted, model.PartitionShift{Shift: by, Cause: cause})
	kafkatest.Eventually(s.t, 10*time.Second, func() (bool, string) {
		verdict := s.ownLink().SafeToFailOver
		return verdict.Answer == "no", fmt.Sprintf("the verdict is %+v", verdict)
	})
}

// abortRecords writes an aborted transaction of n empty records to partition 0. n is a multiple of 10,000.
func abortRecords(t *testing.T, c kafkatest.Target, topic string, n int) {
	t.Helper()
	x := beginTxn(t, c)
	for range n / 10_000 {
		x.put(topic, 0, slices.Repeat([]*kgo.Record{{}}, 10_000))
	}
	x.end(false)
}
