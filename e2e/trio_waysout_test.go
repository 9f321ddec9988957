package e2e

import (
	"slices"
	"testing"

	"lockstep/api"
	"lockstep/internal/test/kafkatest"
)

// The ways out of a disaster that one node alone knows, where each of three has some lanes of the topic.

const sharedLanes = 6

// newTrioRound is a round whose service is one node of three, and not the leader.
func newTrioRound(t *testing.T, src, dst *kafkatest.Cluster) (*round, *trio) {
	t.Helper()
	r, base := newRound(t, src, dst, sharedLanes)
	r.writeToAll(r.src)
	c := startQuietTrio(t, r.src, r.dst, r.topic, base)
	r.s = c.nodes[others(c.leader(0, 1, 2))[0]]
	r.s.equal(r.src, r.dst, r.topic)
	return r, c
}

func (r *round) writeToAll(c *kafkatest.Cluster) {
	r.t.Helper()
	for p := range int32(sharedLanes) {
		r.write(c, p, 20)
	}
}

// allAre waits until every lane is in a state, for a reason.
func (r *round) allAre(state, reason string) {
	r.t.Helper()
	for p := range int32(sharedLanes) {
		r.s.awaitLane(r.topic, p, wayOutPatience, func(l laneDetail) bool { return l.State == state && l.Reason == reason })
	}
}

// bothHoldTheSame compares the values of all records.
func (r *round) bothHoldTheSame() {
	r.t.Helper()
	for p := range int32(sharedLanes) {
		here, _ := r.holds(r.src, p)
		if there, _ := r.holds(r.dst, p); !slices.Equal(here, there) {
			r.t.Errorf("partition %d has %d records and %d: %s", p, len(here), len(there), firstDifference(here, there))
		}
	}
}

// A planned failover, the way back, and home again, while all nodes run and none is touched. The second cluster has never
// had a group when the last of these asks it for one.
func TestTrio_ThereAndBack(t *testing.T) {
	t.Parallel()
	src, _ := pair(t)
	r, _ := newTrioRound(t, src, kafkatest.Start(t, kafkatest.Options{}))
	r.turns("failover", "run", r.s.link(), "--planned", "--quiet", "0.5")
	r.writeToAll(r.dst)
	r.turns("failback", "run", r.s.link(), "--quiet", "0.5")
	r.back().reached(stableEnds(t, r.dst, r.topic))
	r.exact(r.back(), r.dst, r.src)
	r.goesHome(r.groups + "-late")
	r.bothHoldTheSame()
}

// The topic is deleted on the target, then replaced there by a smaller one while no node runs, and rebuilt each time. It is deleted on
// the source and brought back, then made anew there and accepted.
func TestTrio_TopicLostOnEitherSide(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	r, c := newTrioRound(t, src, dst)
	s := r.s

	deleteTopic(t, r.dst, r.topic)
	r.writeToAll(r.src)
	r.allAre("stopped", "target_lost")
	r.turns("lanes", "rebuild", "--link", s.link(), "--all")
	s.rebuilt(r.src, r.dst, r.topic)

	for _, n := range c.nodes {
		n.kill()
	}
	deleteTopic(t, r.dst, r.topic)
	smaller(t, r.dst, r.topic)
	c.start(0, 1, 2)
	c.awaitShared(0, 1, 2)
	r.allAre("stopped", "target_lost")
	r.turns("lanes", "rebuild", "--link", s.link(), "--all")
	s.rebuilt(r.src, r.dst, r.topic)

	deleteTopic(t, r.src, r.topic)
	r.allAre("stopped", "source_deleted")
	r.turns("failback", "run", s.link(), "--topics", exactly(r.topic))
	r.allAre("copying", "")
	r.writeToAll(r.src)
	s.copied(r.src, r.topic)
	r.bothHoldTheSame()

	deleteTopic(t, r.src, r.topic)
	kafkatest.Topic(t, r.src, kafkatest.TopicOptions{Name: r.topic, Partitions: sharedLanes})
	r.writeToAll(r.src)
	r.allAre("stopped", "recreated")
	r.turns("topics", "accept", s.at(r.topic))
	r.allAre("copying", "")
	s.copied(r.src, r.topic)
	r.exact(s, r.src, r.dst)
}

// A drill, a failover that is called off, a topic that joins by changed files, and a failover of the first topic alone, whose
// lanes stay ended when they go to other nodes.
func TestTrio_FailoverCalledOffThenInPart(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	r, c := newTrioRound(t, src, dst)
	s, group := r.s, r.groups+"-reads"
	commitAt(t, src, group, r.topic, 0, 5)
	s.awaitSynced(group, groupPatience)
	s.drill(0)

	if got := s.command(failsAt+"failover_after_stop:1", "failover", "run", s.link(), "--yes"); got.code != -1 {
		t.Fatalf("it did not die: %s", got)
	}
	kafkatest.Eventually(t, wayOutPatience, func() (bool, string) { l := s.ownLink(); return l.State == api.LinkStateFailedOver, l.State })
	r.turns("failover", "abort", s.link(), "--take-over")
	r.allAre("copying", "")
	r.writeToAll(src)
	s.equal(src, dst, r.topic)

	stays := kafkatest.Topic(t, src)
	kafkatest.Produce(t, src, stays, 0, sequel()(10))
	for _, n := range c.nodes {
		n.conf.links = slices.Clone(n.conf.links)
		for i := range n.conf.links {
			n.conf.links[i].include = []string{exactly(r.topic), exactly(stays)}
		}
		n.put(n.conf.yaml())
	}
	s.equal(src, dst, stays)

	r.turns("failover", "run", s.link(), "--topics", r.topic)
	was := logEnds(t, dst, r.topic)
	r.writeToAll(src)
	c.nodes[others(slices.Index(c.nodes, s))[0]].stop()
	r.allAre("paused", "failed_over")
	kafkatest.Produce(t, src, stays, 0, sequel()(10))
	s.equal(src, dst, stays)
	was.unchanged(t, logEnds(t, dst, r.topic))
}
