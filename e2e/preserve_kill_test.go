package e2e

import (
	"math/rand/v2"
	"testing"
	"time"

	"lockstep/internal/test/kafkatest"
)

// Three nodes copy plain traffic to three brokers. A killed node is started again either at once, or when the others have taken over
// its lanes. Each killed broker leads a mirror's partition, and a node dies with it.
func TestPreserve_ThirtyKillsOfNodesAndFiveOfBrokers(t *testing.T) {
	kafkatest.Long(t)
	const lanes = 9
	src, _ := pair(t)
	dst, seed := kafkatest.Start(t, threeNodes()), seeded(t)
	topic := kafkatest.Topic(t, src, kafkatest.TopicOptions{Partitions: lanes})
	for p := range int32(lanes) {
		startLogAt(t, src, topic, p, int64(p)*10_000)
	}
	c := &trio{t: t, src: src, dst: dst, topics: []string{topic}, steady: topic, lively: lanes, rand: rand.New(rand.NewPCG(seed, 200))}
	c.x = (&traffic{t: t, src: src, seed: seed, cancel: func() {}}).dense()
	c.write()
	c.files(preserveOffsets, "replication_factor: 3")
	c.nodes[0].env = []string{stress} // so that successive writers merge differently
	for _, s := range c.nodes {
		s.repeats = 10 * trioRepeats
	}
	c.start(0, 1, 2)
	c.awaitShared(0, 1, 2)
	c.nodes[0].copied(src, topic)
	for kill := range 30 {
		node, broker := c.awaitCopyingNode(), int32(0)
		if kill%6 == 2 {
			awaitInSync(t, dst)
			broker = dst.Leader(t, topic, c.rand.Int32N(lanes))
			dst.Kill(t, broker)
		}
		c.restsAtMost(500 * time.Millisecond)
		c.nodes[node].kill()
		if kill%2 == 0 {
			c.nodes[others(node)[0]].copied(src, topic)
		}
		if broker > 0 {
			dst.Restart(t, broker)
		}
		c.start(node)
	}
	c.x.end()
	c.nodes[0].sameOffsets(src, dst, topic)
	atMostMarkers(t, dst, c.topics, 0)
	c.end()
}

// awaitCopyingNode returns a random one of the nodes that have lanes.
func (c *trio) awaitCopyingNode() (node int) {
	c.t.Helper()
	kafkatest.Eventually(c.t, copyPatience, func() (bool, string) {
		node = c.rand.IntN(len(c.nodes))
		lanes, err := c.nodes[node].copies()
		return err == nil && len(lanes) > 0, "no node has a lane"
	})
	return node
}
