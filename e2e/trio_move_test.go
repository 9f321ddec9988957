package e2e

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"lockstep/internal/test/kafkatest"
)

// orderWithin is how long a command to the cluster may take, whatever happens meanwhile.
const orderWithin = time.Minute

// Nodes are restarted one after the other, as for an upgrade: no lane stands still for long, and the target's logs show no
// trace of it.
func TestTrio_RollingRestart(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	c := newTrio(t)
	c.x.dense()
	c.startAll()
	c.watch.begin()
	for _, i := range c.rand.Perm(3) {
		leader := c.leader(0, 1, 2)
		c.nodes[i].stop()
		c.start(i)
		c.awaitShared(0, 1, 2)
		c.watch.report(t, fmt.Sprintf("%s was restarted, leader was %s", nodeName(i), nodeName(leader)), restartStall, c.watch.every())
		c.watch.begin()
	}
	c.end()
	atMostMarkers(t, c.dst, c.topics, 0)
}

// Nodes are drained and get lanes again: each move holds a lane up for a moment. An order to drain ends in time also when a
// node dies meanwhile, and can be given again.
func TestTrio_PlannedMoves(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	c := newTrioOf(t, 24)
	c.x.dense()
	c.startAll()
	var moved, stayed []time.Duration
	for i := range 15 {
		m, s := c.drains(t, i%3)
		moved, stayed = append(moved, m...), append(stayed, s...)
	}
	slices.Sort(moved)
	slices.Sort(stayed)
	p99, anyway := quantile(moved, 0.99), quantile(stayed, 0.99)
	t.Logf("%d planned moves: half of the lanes stood still for at most %s, 99 %% for %s; lanes that stayed meanwhile: %s and %s",
		len(moved), quantile(moved, 0.5), p99, quantile(stayed, 0.5), anyway)
	kafkatest.Measure(t, "planned_move_p99_seconds", p99.Seconds())
	if worst := slices.Max(moved); worst >= hungAfter {
		t.Errorf("a planned move stalled a lane for %s", worst)
	}
	c.equal()
	atMostMarkers(t, c.dst, c.topics, 0)
	c.drainsWhileOneDies(t)
	c.end()
}

// drains moves all lanes away from a node and lets it have some again. It returns how long each lane stood still.
func (c *trio) drains(t *testing.T, node int) (moved, stayed []time.Duration) {
	t.Helper()
	before := c.awaitShared(0, 1, 2)
	for _, on := range []bool{true, false} {
		nodes := []int{0, 1, 2}
		c.watch.begin()
		c.drain(node, on)
		if on {
			nodes = others(node)
		}
		after := c.awaitShared(nodes...)
		c.watch.awaitMoving(t, copyPatience)
		for k, d := range c.watch.longest() {
			if before[k] != after[k] {
				moved = append(moved, d)
			} else {
				stayed = append(stayed, d)
			}
		}
		before = after
	}
	return moved, stayed
}

// drain orders that a node gives up its lanes, or takes some again.
func (c *trio) drain(node int, on bool) {
	c.t.Helper()
	c.orders(c.nodes[others(node)[0]], node, on).want(c.t, 0)
}

// orders gives the order by way of one node, and measures how long it takes.
func (c *trio) orders(by *service, node int, on bool) result {
	args := []string{"cluster", "drain", nodeName(node), "--yes"}
	if !on {
		args = append(args, "--off")
	}
	began := time.Now()
	r := by.command(args...)
	kafkatest.Measure(c.t, "drain_command_seconds", time.Since(began).Seconds())
	return r
}

// drainsWhileOneDies kills a node in the middle of draining another one.
func (c *trio) drainsWhileOneDies(t *testing.T) {
	t.Helper()
	node, dies, asks := 0, 1, c.nodes[2]
	ordered := make(chan result, 1)
	go func() { ordered <- c.orders(asks, node, true) }()
	c.nodes[dies].kill()
	t.Logf("an order while a node dies: %s", <-ordered)
	kafkatest.Eventually(t, orderWithin, func() (bool, string) { // whatever became of the first
		r := c.orders(asks, node, true)
		return r.code == 0, r.String()
	})
	c.awaitShared(2)
	c.start(dies)
	c.awaitShared(1, 2)
	c.watch.awaitMoving(t, copyPatience)
	c.equal()
	c.drain(node, false)
	c.awaitShared(0, 1, 2)
}
