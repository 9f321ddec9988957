package e2e

import (
	"fmt"
	"testing"
	"time"

	"lockstep/internal/test/kafkatest"
)

// chaosFor is how long nodes are hurt at random.
const chaosFor = 75 * time.Second

// mishap is something that happens to a node, and passes.
type mishap struct {
	name string
	do   func(c *trio, node int)
}

// mishaps are what happens. Each is over when it returns.
func mishaps() []mishap {
	return []mishap{
		{"killed", func(c *trio, node int) {
			c.nodes[node].kill()
			c.restsAtMost(3 * time.Second)
			c.nodes[node].launch()
		}},
		{"stopped", func(c *trio, node int) {
			c.nodes[node].stop()
			c.restsAtMost(time.Second)
			c.nodes[node].launch()
		}},
		{"frozen", func(c *trio, node int) {
			c.nodes[node].now().freeze(c.t)
			c.restsAtMost(5 * time.Second)
			c.nodes[node].now().thaw(c.t)
		}},
		{"drained", func(c *trio, node int) {
			by := c.nodes[others(node)[c.rand.IntN(2)]]
			c.tries(by, node, true)
			c.restsAtMost(time.Second)
			c.tries(by, node, false)
		}},
		{"cut off", func(c *trio, node int) {
			cut := cuts()[c.rand.IntN(len(cuts()))]
			cut.on(c, node, true)
			c.restsAtMost(5 * time.Second)
			cut.on(c, node, false)
		}},
		{"cut off for a moment", func(c *trio, node int) {
			for _, o := range others(node) {
				c.ways[way{node, o}].Cut()
				c.ways[way{o, node}].Cut()
			}
		}},
	}
}

// restsAtMost lets some time pass.
func (c *trio) restsAtMost(d time.Duration) {
	rest(c.t.Context(), time.Duration(c.rand.Int64N(int64(d))))
}

// tries gives an order, which fails where nobody leads.
func (c *trio) tries(by *service, node int, on bool) {
	if r := c.orders(by, node, on); r.code != 0 {
		c.t.Logf("%s", r)
	}
}

// One thing after the other happens to nodes at random, often before they have recovered from the one before; afterwards
// everything is there once, and all nodes share the lanes.
func TestTrio_Chaos(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	c := newTrio(t)
	for _, s := range c.nodes {
		s.repeats = 10 * trioRepeats
	}
	c.startAll()
	for end := time.Now().Add(chaosFor); time.Now().Before(end); {
		node, m := c.rand.IntN(3), mishaps()[c.rand.IntN(len(mishaps()))]
		t.Logf("%s is %s", nodeName(node), m.name)
		c.x.rush()
		m.do(c, node)
		c.restsAtMost(3 * time.Second)
	}
	for i, s := range c.nodes {
		s.awaitReady(s.now())
		kafkatest.Eventually(t, orderWithin, func() (bool, string) {
			r := c.orders(s, i, false)
			return r.code == 0, fmt.Sprint(r)
		})
	}
	c.awaitShared(0, 1, 2)
	c.watch.awaitMoving(t, copyPatience)
	c.equal()
	c.end()
}
