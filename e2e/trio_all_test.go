package e2e

import (
	"os"
	"testing"
	"time"

	"lockstep/internal/test/kafkatest"
)

// electedWithin is how long it may take until there is a leader when all nodes are back.
const electedWithin = 30 * time.Second

// All nodes are killed at once, and come back; all are stopped, and come back; all come back elsewhere, and so does Kafka:
// what the files say counts, not what was agreed on before.
func TestTrio_AllAtOnce(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	c := newTrio(t)
	former := kafkatest.NewProxy(t, c.src.Brokers()[0])
	for i := range c.nodes {
		c.rewrite(i, func(f *conf) { f.primary = []string{former.Addr()} })
	}
	c.startAll()
	c.x.rush()
	for _, s := range c.nodes {
		s.kill()
	}
	c.allBack(t, "all were killed")
	for _, s := range c.nodes {
		s.stop()
	}
	c.allBack(t, "all were stopped")
	c.moveAll()
	former.Close()
	c.allBack(t, "all have other addresses")
	c.end()
}

// allBack starts all nodes and says how long it took until one led and all lanes moved.
func (c *trio) allBack(t *testing.T, what string) {
	t.Helper()
	began := time.Now()
	c.start(c.rand.Perm(3)...)
	c.leader(0, 1, 2)
	if took := time.Since(began); took > electedWithin {
		t.Errorf("%s: no leader for %s", what, took)
	}
	elected := time.Since(began)
	c.watch.awaitMoving(t, copyPatience)
	t.Logf("%s: ready and led after %s, every lane moved after %s", what, elected.Round(100*time.Millisecond), time.Since(began).Round(100*time.Millisecond))
	c.awaitShared(0, 1, 2)
	c.equal()
}

// moveAll stops all nodes and gives them other addresses, under other names.
func (c *trio) moveAll() {
	c.t.Helper()
	for _, s := range c.nodes {
		s.stop()
	}
	for i := range c.nodes {
		c.listen[i] = kafkatest.Address(c.t)
	}
	for _, p := range c.ways {
		p.Close()
	}
	clear(c.ways)
	c.connect()
	for i := range c.nodes {
		c.rewrite(i, func(f *conf) { f.more, f.primary = c.clusterKeys(i), c.src.Brokers() })
	}
}

// One node comes back at another address behind its old name. Lanes of the others do not notice.
func TestTrio_OneNodeMoves(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	c := newTrio(t)
	c.startAll()
	node := c.worker()
	by := c.awaitShared(0, 1, 2)
	c.watch.begin()
	c.nodes[node].stop()
	c.listen[node] = kafkatest.Address(t)
	for _, o := range others(node) {
		c.ways[way{o, node}].Lead(c.listen[node])
	}
	c.rewrite(node, func(f *conf) { f.more = c.clusterKeys(node) })
	c.start(node)
	for _, o := range others(node) {
		c.watch.report(t, "another node moved, lanes of "+nodeName(o), bystanderStall, c.steadyOf(by, o))
	}
	c.awaitShared(0, 1, 2)
	c.equal()
	c.end()
}

// A node that lost its folder joins as a new one; when all have lost theirs, they found another cluster. Both go on where the
// records are, and what an operator paused stays paused.
func TestTrio_WipedFolders(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	c := newTrio(t)
	c.startAll()
	paused := c.topics[0]
	first := c.nodes[0]
	first.command("topics", "pause", first.at(paused), "--yes", "--reason", "drill").want(t, 0)
	c.staysPaused(t, paused)
	for _, node := range []int{c.worker(), c.leader(0, 1, 2)} {
		c.nodes[node].kill()
		c.wipe(node)
		c.start(node)
		c.awaitShared(0, 1, 2)
		c.staysPaused(t, paused)
	}
	for i, s := range c.nodes {
		s.kill()
		c.wipe(i)
	}
	c.start(c.rand.Perm(3)...)
	c.awaitShared(0, 1, 2)
	c.watch.awaitMoving(t, copyPatience)
	c.staysPaused(t, paused)
	c.nodes[1].command("topics", "resume", first.at(paused), "--yes").want(t, 0)
	c.equal()
	c.end()
}

func (c *trio) wipe(node int) {
	c.t.Helper()
	if err := os.RemoveAll(c.nodes[node].conf.dataDir); err != nil {
		c.t.Fatal(err)
	}
}

// staysPaused checks, by what each node says and by what gets to the target, that a topic is paused while others are copied.
func (c *trio) staysPaused(t *testing.T, topic string) {
	t.Helper()
	for _, s := range c.nodes {
		for p := range partitions(t, c.src, topic) {
			s.awaitLane(topic, p, copyPatience, func(l laneDetail) bool { return l.State == "paused" })
		}
	}
	was := logEnds(t, c.dst, topic)
	c.x.paused(func() { c.nodes[0].equal(c.src, c.dst, c.topics[1:]...) })
	was.unchanged(t, logEnds(t, c.dst, topic))
}
