package e2e

import (
	"testing"

	"lockstep/internal/test/kafkatest"
)

// newPreservingRound returns a link and its reverse link, both with offsets: preserve. The service is not started.
func newPreservingRound(t *testing.T, src, dst *kafkatest.Cluster, topic string) *round {
	t.Helper()
	c, name := linkBetween(src, dst, []string{topic}, preserveOffsets), linkName()
	c.links[0].name = name
	c.links = append(c.links, linkConf{name: name + "-back", include: c.links[0].include, back: true, more: []string{preserveOffsets, "reverse_of: " + name}})
	return &round{t: t, src: src, dst: dst, topic: topic, s: newService(t, c)}
}

func TestPreserve_FailoverDeletesPadding(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	r := newPreservingRound(t, src, dst, topicStartingAt(t, src, 300_000))
	r.s.launch("LOCKSTEP_FAILPOINT=after_pad:1")
	r.s.diesByItself(t, "after_pad:1")
	if len(kafkatest.Read(t, dst, r.topic, 0, false)) == 0 {
		t.Fatal("the kill left no padding")
	}
	r.turns("failover", "run", r.s.link(), "--force", "--reason", "the source is lost")
	if left := len(kafkatest.Read(t, dst, r.topic, 0, false)); left > 0 {
		t.Errorf("applications can read %d records of padding", left)
	}
}

// The failback warns of the shift that a tail causes without a reserve. Deleting the old source's topic and rebuilding it ends that shift.
func TestPreserve_TailShiftsUntilTheTopicIsRecreated(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	r, some := newPreservingRound(t, src, dst, topicStartingAt(t, src, 10_000)), sequel()
	r.s.start().copied(src, r.topic)
	r.s.stop()
	kafkatest.Produce(t, src, r.topic, 0, some(5))
	r.turns("failover", "run", r.s.link(), "--reserve", "0")
	kafkatest.Produce(t, dst, r.topic, 0, some(20))
	r.turns("failback", "run", r.s.link(), "--quiet", "0.5").says(t, "offsets will differ in 1 topic")
	r.s.start()
	back := r.back()
	back.showsShift(dst, src, r.topic, "failback")

	if _, err := src.Kadm().DeleteTopic(t.Context(), r.topic); err != nil {
		t.Fatal(err)
	}
	back.stopsAs(r.topic, 0, "target_lost")
	r.turns("lanes", "rebuild", back.laneName(r.topic, 0))
	back.sameOffsets(dst, src, r.topic)
	r.s.stop()
}
