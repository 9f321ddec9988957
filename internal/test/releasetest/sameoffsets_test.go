package releasetest

import (
	"fmt"

	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

const (
	preserveKey = "offsets: preserve,"
	padded      = "padded"  // starts at offset 4
	shifted     = "shifted" // starts there too, and was copied before the link had preserveKey
)

// sameOffsetSituations have one partition each. Unlike Kafka, kfake fences a term in all partitions once one of them starts the next,
// and the seals that follow would shift the others.
func sameOffsetSituations() []situation {
	config := bothLinks(preserveKey)
	return []situation{
		{"padded", config, leavePadded, sequels{"copy": continuesPadded}},
		{"holes", config, leaveHoles, sequels{"copy": continuesHoles}},
		{"shifted", config, leaveShifted, sequels{"copy": continuesShifted}},
		{"padding", config, leavePadding, sequels{"copy": finishesPadding}},
	}
}

// createTrimmed makes a topic with the records e and f, at offsets 4 and 5.
func (s *site) createTrimmed(topic string) {
	s.create(topic)
	s.write(s.src, topic, "a b c d e f")
	s.deleteBelow(s.src, topic, 4)
}

func leavePadded(s *site) {
	s.createTrimmed(padded)
	s.exits(0, "run --once")
}

func continuesPadded(s *site) {
	s.wantEqualTopic(padded)
	s.write(s.src, padded, "g")
	s.exits(0, "run --once")
	s.wantEqualTopic(padded)
}

// leaveHoles leaves a mirror with markers in place of the source's markers and aborted records.
func leaveHoles(s *site) {
	s.create(orders)
	for _, txn := range []kafkatest.Txn{kafkatest.Commit, kafkatest.Abort, kafkatest.Commit} {
		s.produce(orders, 0, txn)
	}
	s.commit(group, orders, committed)
	s.exits(0, "run --once")
}

func continuesHoles(s *site) {
	s.wantEqualTopic(orders)
	equal(s.t, "the group's offset", s.committedOffset(s.dst, orders), committed)
	for _, txn := range []kafkatest.Txn{kafkatest.Abort, kafkatest.Commit} {
		s.produce(orders, 0, txn)
	}
	s.commit(group, orders, 26)
	s.exits(0, "run --once")
	s.wantEqualTopic(orders)
	equal(s.t, "the group's next offset", s.committedOffset(s.dst, orders), 26)
}

func leaveShifted(s *site) {
	s.createTrimmed(shifted)
	s.configure(bothLinks(""))
	s.exits(0, "run --once")
	s.configure(bothLinks(preserveKey))
	s.startNode("n1")
	s.await("copying", 1, "lanes", "list", "-o", "csv")
	s.lockstep("topics", "acknowledge", link+":"+shifted, "--reason", ackReason, "--yes")
	s.stop()
}

func continuesShifted(s *site) {
	s.write(s.src, shifted, "g")
	s.exits(0, "run --once")
	s.wantValues(s.dst, shifted, "e f g")
	topic := s.plannedOffsets()
	equal(s.t, "the shift", topic.Partitions, []model.PartitionShift{{Shift: -4, Cause: model.ShiftMapped}})
	if topic.Acknowledged == nil || topic.Acknowledged.Reason != ackReason {
		s.t.Errorf("the acknowledgement is %+v, want one with the reason %q", topic.Acknowledged, ackReason)
	}
}

// leavePadding kills the node before it has deleted its padding.
func leavePadding(s *site) {
	s.createTrimmed(padded)
	s.dies("after_pad", "run --once")
}

func finishesPadding(s *site) {
	equal(s.t, "records of padding", len(kafkatest.Read(s.t, s.dst, padded, 0, true)), 4)
	s.exits(0, "run --once")
	s.wantEqualTopic(padded)
}

// plannedOffsets returns what the plan of a failover says of the only topic.
func (s *site) plannedOffsets() model.TopicOffsets {
	s.t.Helper()
	offsets := s.plan().Offsets
	if offsets == nil || len(offsets.Topics) != 1 {
		s.t.Fatalf("the plan has the offsets %+v, want those of one topic", offsets)
	}
	return offsets.Topics[0]
}

// wantEqualTopic checks that the only topic has the same offsets, and that the stored state says so.
func (s *site) wantEqualTopic(topic string) {
	s.t.Helper()
	s.wantSameOffsets(topic)
	equal(s.t, "the state of "+topic, s.plannedOffsets().State, model.OffsetsEqual)
	s.exits(0, "verify dr")
}

// wantSameOffsets checks that both clusters have the same committed records at the same offsets. There must be some.
func (s *site) wantSameOffsets(topic string) {
	s.t.Helper()
	list := func(c *kafkatest.Fake) (out []string) {
		for _, r := range kafkatest.Read(s.t, c, topic, 0, true) {
			out = append(out, fmt.Sprintf("%d: %s", r.Offset, r.Value))
		}
		return out
	}
	want := list(s.src)
	equal(s.t, topic+" has records", len(want) > 0, true)
	equal(s.t, "the mirror of "+topic, list(s.dst), want)
}
