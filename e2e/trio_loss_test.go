package e2e

import (
	"testing"
	"time"

	"lockstep/internal/test/kafkatest"
)

const (
	// takeOverWithin is how long the lanes of a node that died may stand still.
	takeOverWithin = 5 * time.Second
	// frozenFor is how long a node does not run.
	frozenFor = 30 * time.Second
	// cutFor is how long a node is cut off from the others.
	cutFor = 20 * time.Second
	// withoutQuorumFor is how long no leader can be elected.
	withoutQuorumFor = time.Minute
)

// Three nodes start in any order and share the lanes; one of them dies, the others go on with what it had, and every
// record is there once.
func TestTrio_SharesAndOutlivesAWorker(t *testing.T) {
	t.Parallel()
	c := newTrio(t)
	c.startAll()
	w := c.worker()
	had := c.steadyOf(c.awaitShared(0, 1, 2), w)
	c.x.rush()
	c.nodes[w].kill()
	c.watch.awaitMoving(t, copyPatience)
	c.watch.report(t, "after a worker was killed", takeoverStall, had)
	c.awaitShared(others(w)...)
	c.end()
}

// Whoever is killed, the lanes that it had go on within seconds, and those of others do not notice; when it is back it
// shares again.
func TestTrio_Killed(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	c := newTrio(t)
	c.startAll()
	for _, who := range []struct {
		name string
		node func() int
	}{{"worker", c.worker}, {"leader", func() int { return c.leader(0, 1, 2) }}} {
		node := who.node()
		c.losesLanesOf(t, "the "+who.name+" was killed", node, func() { c.nodes[node].kill() })
		c.noneUnassigned(others(node)...)
		c.equal()
		c.nodes[node].start()
		began := time.Now()
		c.awaitShared(0, 1, 2)
		kafkatest.Measure(t, "rejoin_seconds", time.Since(began).Seconds())
		c.equal()
	}
	c.end()
	atMostMarkers(t, c.dst, c.topics, 2)
}

// losesLanesOf does something to a node, waits until its lanes move again, and measures how long lanes stood still.
func (c *trio) losesLanesOf(t *testing.T, what string, node int, do func()) {
	t.Helper()
	by := c.awaitSettled()
	c.watch.begin()
	c.watch.awaitMoving(t, copyPatience)
	c.x.rush()
	do()
	c.watch.awaitMoving(t, copyPatience)
	c.watch.report(t, what+", its lanes", takeoverStall, c.steadyOf(by, node))
	for _, o := range others(node) {
		c.watch.report(t, what+", lanes of "+nodeName(o), bystanderStall, c.steadyOf(by, o))
	}
}

// A node that does not run for half a minute, and then goes on in the middle of what it did, writes nothing twice and
// shares the lanes again.
func TestTrio_FrozenWorker(t *testing.T) {
	kafkatest.Long(t)
	frozen(t, func(c *trio) int { return c.worker() })
}

// The same for the one that led.
func TestTrio_FrozenLeader(t *testing.T) {
	kafkatest.Long(t)
	frozen(t, func(c *trio) int { return c.leader(0, 1, 2) })
}

func frozen(t *testing.T, who func(*trio) int) {
	t.Helper()
	t.Parallel()
	c := newTrio(t)
	c.startAll()
	node := who(c)
	had := c.steadyOf(c.awaitShared(0, 1, 2), node)
	c.x.rush()
	c.nodes[node].now().freeze(t)
	c.watch.awaitMoving(t, copyPatience)
	c.watch.report(t, nodeName(node)+" was frozen, its lanes", takeoverStall, had)
	outage(t, frozenFor)
	c.awaitShared(others(node)...)
	c.x.rush()
	c.nodes[node].now().thaw(t)
	c.equalBy(others(node)[0])
	c.awaitShared(0, 1, 2)
	c.equal()
	c.end()
}
