package e2e

import (
	"testing"

	"lockstep/internal/test/kafkatest"
)

// cut is a way to separate a node from the others; on ends it with false.
type cut struct {
	name string
	on   func(c *trio, node int, on bool)
}

// cuts are the ways. Kafka is reached in all of them.
func cuts() []cut {
	return []cut{
		{"in both directions", func(c *trio, node int, on bool) { c.apart(node, on) }},
		{"so that it is not heard", func(c *trio, node int, on bool) {
			for _, o := range c.besides(node) {
				c.ways[way{node, o}].Deafen(on)
				c.ways[way{o, node}].Mute(on)
			}
		}},
		{"so that it does not hear", func(c *trio, node int, on bool) {
			for _, o := range c.besides(node) {
				c.ways[way{node, o}].Mute(on)
				c.ways[way{o, node}].Deafen(on)
			}
		}},
	}
}

// apart loses everything between a node and the others, with connections open.
func (c *trio) apart(node int, on bool) {
	for _, o := range c.besides(node) {
		c.ways[way{node, o}].Drop(on)
		c.ways[way{o, node}].Drop(on)
	}
}

// The leader is cut off from the others, but not from Kafka: others lead and copy on, what it had is copied once, and it
// comes back.
func TestTrio_CutOffLeader(t *testing.T) {
	kafkatest.Long(t)
	cutOff(t, func(c *trio) int { return c.leader(0, 1, 2) })
}

// The same for a node that does not lead.
func TestTrio_CutOffWorker(t *testing.T) {
	kafkatest.Long(t)
	cutOff(t, func(c *trio) int { return c.worker() })
}

func cutOff(t *testing.T, who func(*trio) int) {
	t.Helper()
	t.Parallel()
	c := newTrio(t)
	c.startAll()
	for _, cut := range cuts() {
		node := who(c)
		had := c.steadyOf(c.awaitShared(0, 1, 2), node)
		c.watch.begin()
		c.watch.awaitMoving(t, copyPatience)
		c.x.denseFor(takeOverWithin) // two nodes want its lanes then
		cut.on(c, node, true)
		c.leader(others(node)...)
		outage(t, cutFor)
		c.watch.awaitMoving(t, copyPatience)
		c.watch.report(t, nodeName(node)+" is cut off "+cut.name+", its lanes", takeoverStall, had)
		c.equalBy(others(node)[0])
		cut.on(c, node, false)
		c.awaitShared(0, 1, 2)
		c.equal()
	}
	c.end()
}

// The leader and another node do not reach each other, while the third one reaches both. There is no new leader again and
// again, and what the leader does not hear of is copied by others.
func TestTrio_TwoDoNotReachEachOther(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	c := newTrio(t)
	c.startAll()
	leader, worker := c.leader(0, 1, 2), c.worker()
	had, term := c.steadyOf(c.awaitShared(0, 1, 2), worker), c.terms()
	between := []*kafkatest.Proxy{c.ways[way{leader, worker}], c.ways[way{worker, leader}]}
	c.watch.begin()
	c.x.denseFor(takeOverWithin) // two nodes want its lanes then
	for _, p := range between {
		p.Drop(true)
	}
	outage(t, cutFor)
	c.watch.awaitMoving(t, copyPatience)
	c.watch.report(t, nodeName(worker)+" and the leader do not reach each other, its lanes", takeoverStall, had)
	for _, p := range between {
		p.Drop(false)
	}
	c.leader(0, 1, 2)
	c.awaitShared(0, 1, 2)
	c.termsRoseLittle(t, term)
	c.equal()
	c.end()
}

// terms is the highest Raft term that a node knows.
func (c *trio) terms() (term float64) {
	c.t.Helper()
	for _, s := range c.nodes {
		term = max(term, s.metric("lockstep_raft_term"))
	}
	return term
}

// termsRoseLittle checks that nodes which reached nobody did not count elections up meanwhile. Votes may split once or twice.
func (c *trio) termsRoseLittle(t *testing.T, was float64) {
	t.Helper()
	now := c.terms()
	t.Logf("the term was %v and is %v", was, now)
	if now > was+3 {
		t.Errorf("the term rose from %v to %v", was, now)
	}
}

// Two nodes of three die. The third one has no quorum, and copies its own lanes on; when the others are back, all lanes go on.
func TestTrio_TwoKilledForAMinute(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	c := newTrio(t)
	c.startAll()
	by := c.awaitSettled()
	left := c.rand.IntN(3)
	c.x.rush()
	for _, o := range others(left) {
		c.nodes[o].kill()
	}
	c.watch.begin()
	outage(t, withoutQuorumFor)
	c.watch.report(t, "two nodes are dead, lanes of the third", bystanderStall, c.steadyOf(by, left))
	c.start(others(left)...)
	c.watch.awaitMoving(t, copyPatience)
	c.equal()
	c.awaitShared(0, 1, 2)
	c.end()
}

// No node reaches another one for a minute: each copies its own lanes on.
func TestTrio_AllApartForAMinute(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	c := newTrio(t)
	c.startAll()
	before, term := c.awaitSettled(), c.terms()
	for i := range 3 {
		c.apart(i, true)
	}
	c.watch.begin()
	outage(t, withoutQuorumFor)
	c.watch.report(t, "no node reaches another one", bystanderStall, c.watch.every())
	for i := range 3 {
		c.apart(i, false)
	}
	c.leader(0, 1, 2)
	c.watch.awaitMoving(t, copyPatience)
	c.equal()
	after := c.awaitShared(0, 1, 2)
	c.termsRoseLittle(t, term)
	t.Logf("%d of %d lanes moved when the nodes reached each other again", moves(before, after), len(after))
	c.end()
}

// moves counts the lanes that another node has.
func moves(before, after map[string]int) (n int) {
	for k, node := range after {
		if before[k] != node {
			n++
		}
	}
	return n
}
