package e2e

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/test/kafkatest"
)

// trio is a cluster of three lockstep nodes that copy what applications keep writing. Each has a file, a data folder and
// ports of its own, and reaches each other one by a proxy that belongs to this pair and direction.
type trio struct {
	t        testing.TB
	src, dst *kafkatest.Cluster
	nodes    []*service // n1, n2, n3
	listen   []string   // cluster.listen of each
	ways     map[way]*kafkatest.Proxy
	topics   []string // of the applications; the last has traffic in all of its lanes all the time
	steady   string
	lively   int32 // its partitions
	x        *traffic
	watch    *watch
	rand     *rand.Rand
}

// way is from one node to another.
type way struct{ from, to int }

// steadyLanes is how many partitions, usually, have traffic all the time. All others together move less than a node's share of
// the bytes, so that each node gets some of these.
const steadyLanes = 18

// trioRepeats is how often one run may log the same thing: a node that is cut off for a minute tells of each other one
// now and then, not of each attempt.
const trioRepeats = 20

// newTrio begins the traffic and writes three files; no node runs yet. more are further settings of the link.
func newTrio(t testing.TB, more ...string) *trio {
	t.Helper()
	return newTrioOf(t, steadyLanes, more...)
}

// newTrioOf is newTrio with so many lanes that have traffic all the time.
func newTrioOf(t testing.TB, lanes int32, more ...string) *trio {
	t.Helper()
	src, dst := pair(t)
	return newTrioBetween(t, src, dst, lanes, more...)
}

// newTrioBetween is newTrioOf between clusters of the test's own.
func newTrioBetween(t testing.TB, src, dst *kafkatest.Cluster, lanes int32, more ...string) *trio {
	t.Helper()
	c := &trio{t: t, src: src, dst: dst, lively: lanes}
	seed := seeded(t)
	c.rand = rand.New(rand.NewPCG(seed, 200))
	c.steady = kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: kafkatest.TopicName(t) + "-steady", Partitions: lanes})
	c.topics = append(trafficTopics(t, src, 1), c.steady)
	c.x = startTrafficAt(t, src, c.topics, seed, 6*pace)
	c.write()
	c.files(more...)
	return c
}

// startQuietTrio starts three nodes that share the lanes of one topic, to which nobody but the test writes.
func startQuietTrio(t testing.TB, src, dst *kafkatest.Cluster, topic string, base conf, more ...string) *trio {
	t.Helper()
	c := &trio{t: t, src: src, dst: dst, topics: append([]string{topic}, more...), steady: topic}
	base.links[0].name = cmp.Or(base.links[0].name, linkName())
	c.filesOf(base)
	c.start(0, 1, 2)
	c.awaitShared(0, 1, 2)
	return c
}

// files writes the three files.
func (c *trio) files(more ...string) {
	c.t.Helper()
	base := linkBetween(c.src, c.dst, c.topics, more...)
	base.links[0].name = linkName()
	c.filesOf(base)
}

// filesOf writes the three files with these clusters and links.
func (c *trio) filesOf(base conf) {
	c.t.Helper()
	for range 3 {
		c.listen = append(c.listen, kafkatest.Address(c.t))
	}
	c.connect()
	for i := range 3 {
		own := base
		own.node, own.more = nodeName(i), c.clusterKeys(i)
		s := newService(c.t, own)
		s.repeats = trioRepeats
		c.nodes = append(c.nodes, s)
	}
}

// rewrite changes one node's file.
func (c *trio) rewrite(i int, change func(*conf)) {
	c.t.Helper()
	s := c.nodes[i]
	change(&s.conf)
	if err := os.WriteFile(s.file, []byte(s.conf.yaml()), 0o600); err != nil {
		c.t.Fatal(err)
	}
}

func nodeName(i int) string { return fmt.Sprintf("n%d", i+1) }

// connect puts a proxy between each two nodes, for each direction.
func (c *trio) connect() {
	if c.ways == nil {
		c.ways = make(map[way]*kafkatest.Proxy)
	}
	for from := range c.listen {
		for to := range c.listen {
			if from != to && c.ways[way{from, to}] == nil {
				c.ways[way{from, to}] = kafkatest.NewProxy(c.t, c.listen[to])
			}
		}
	}
}

// clusterKeys are one node's settings of the cluster: where it listens, and by which ways it reaches the others.
func (c *trio) clusterKeys(i int) string {
	var peers []string
	for to := range c.listen {
		address := c.listen[to]
		if to != i {
			address = c.ways[way{i, to}].Addr()
		}
		peers = append(peers, nodeName(to)+"="+address)
	}
	return fmt.Sprintf("cluster: {listen: %q, peers: [%s]}", c.listen[i], quoted(peers))
}

// write adds a writer to the traffic that never leaves a lane of the steady topic alone for long.
func (c *trio) write() {
	ctx, cancel := context.WithCancel(context.Background())
	stop := c.x.cancel
	c.x.cancel = func() { cancel(); stop() }
	c.t.Cleanup(cancel)
	c.x.writer(ctx, 6, pace, func(ctx context.Context, cl *kgo.Client, r *rand.Rand) error {
		var rs []*kgo.Record
		for p := range c.lively {
			rs = append(rs, some(r, c.steady, p, 3)...)
		}
		return produce(ctx, cl, rs)
	}, kgo.ProducerLinger(0))
}

// start launches nodes in the given order and waits until all of them are ready.
func (c *trio) start(nodes ...int) {
	c.t.Helper()
	for _, i := range nodes {
		c.nodes[i].launch()
	}
	for _, i := range nodes {
		c.nodes[i].awaitReady(c.nodes[i].now())
	}
}

// startAll launches the three in any order, waits until all lanes are shared, and begins to watch them.
func (c *trio) startAll() {
	c.t.Helper()
	c.start(c.rand.Perm(3)...)
	c.awaitShared(0, 1, 2)
	if c.watch == nil {
		c.watch = watchLanes(c.t, c.dst, c.steady, c.lively)
	}
	c.watch.awaitMoving(c.t, copyPatience)
	c.watch.begin()
}

// living are the nodes that run.
func (c *trio) living() (is []int) {
	for i, s := range c.nodes {
		if len(s.runs) > 0 && !s.now().ended() {
			is = append(is, i)
		}
	}
	return is
}

// others are the nodes besides one.
func others(i int) []int {
	return slices.DeleteFunc([]int{0, 1, 2}, func(o int) bool { return o == i })
}

// besides is others for a cluster that may have grown.
func (c *trio) besides(node int) (rest []int) {
	for i := range c.nodes {
		if i != node {
			rest = append(rest, i)
		}
	}
	return rest
}

// equal waits until everything has been copied while nothing is written, and compares both sides record by record.
func (c *trio) equal() {
	c.t.Helper()
	c.equalBy(c.living()[0])
}

// equalBy is equal by what one node says of the progress.
func (c *trio) equalBy(node int) {
	c.t.Helper()
	c.x.paused(func() { c.nodes[node].equal(c.src, c.dst, c.topics...) })
}

// end stops the traffic, compares for the last time, and stops the nodes as operators do.
func (c *trio) end() {
	c.t.Helper()
	c.x.end()
	c.nodes[c.living()[0]].equal(c.src, c.dst, c.topics...)
	for _, i := range c.living() {
		c.nodes[i].stop()
	}
}

// lanes are the keys of all lanes.
func (c *trio) lanes() (keys []string) {
	for _, topic := range c.topics {
		for p := range partitions(c.t, c.src, topic) {
			keys = append(keys, laneKey(topic, p))
		}
	}
	slices.Sort(keys)
	return keys
}

// awaitShared waits until each lane is copied by exactly one of the nodes, by what each of them itself says, and each of
// them has some that are watched. It returns who has which.
func (c *trio) awaitShared(nodes ...int) (by map[string]int) {
	c.t.Helper()
	lanes := c.lanes()
	kafkatest.Eventually(c.t, copyPatience, func() (bool, string) {
		var why string
		by, why = c.shares(nodes)
		if why == "" && len(by) != len(lanes) {
			why = fmt.Sprintf("%d of %d lanes are copied", len(by), len(lanes))
		}
		for _, i := range nodes {
			if why == "" && len(c.steadyOf(by, i)) == 0 {
				why = fmt.Sprintf("%s copies nothing that is watched", nodeName(i))
			}
		}
		return why == "", fmt.Sprintf("%s: %v; the cluster says %s", why, by, c.nodes[nodes[0]].clusterText())
	})
	return by
}

// awaitSettled is awaitShared of all nodes, for who counts on the answer to stay true: lanes move a few at a time, so each node has
// some long before it has its share.
func (c *trio) awaitSettled() (by map[string]int) {
	c.t.Helper()
	var since time.Time
	kafkatest.Eventually(c.t, copyPatience, func() (bool, string) {
		if now := c.awaitShared(0, 1, 2); !maps.Equal(now, by) {
			by, since = now, time.Now()
		}
		return time.Since(since) > 2*time.Second, fmt.Sprint("lanes still move: ", by)
	})
	return by
}

// shares asks nodes which lanes they copy; why is not empty when one does not answer, or two have the same.
func (c *trio) shares(nodes []int) (by map[string]int, why string) {
	by = make(map[string]int)
	for _, i := range nodes {
		keys, err := c.nodes[i].copies()
		if err != nil {
			return by, fmt.Sprintf("%s: %v", nodeName(i), err)
		}
		for _, k := range keys {
			if other, taken := by[k]; taken {
				return by, fmt.Sprintf("%s is copied by %s and %s", k, nodeName(other), nodeName(i))
			}
			by[k] = i
		}
	}
	return by, ""
}

// copies asks one node itself, by its metrics, which lanes it has.
func (s *service) copies() (keys []string, err error) {
	text, err := tryGet(s.t, "http://"+s.conf.listen+"/metrics")
	if err != nil {
		return nil, err
	}
	for line := range strings.Lines(text) {
		rest, ok := strings.CutPrefix(line, "lockstep_copied_records_total{")
		if !ok || !strings.Contains(rest, `link="`+s.link()+`"`) {
			continue
		}
		keys = append(keys, label(rest, "topic")+"/"+label(rest, "partition"))
	}
	return keys, nil
}

// label is the value of one label of a series.
func label(series, name string) string {
	_, rest, _ := strings.Cut(series, name+`="`)
	value, _, _ := strings.Cut(rest, `"`)
	return value
}

// steadyOf are the lanes of the steady topic that a node has, in order.
func (c *trio) steadyOf(by map[string]int, node int) (keys []string) {
	for k, i := range by {
		if i == node && strings.HasPrefix(k, c.steady+"/") {
			keys = append(keys, k)
		}
	}
	slices.Sort(keys)
	return keys
}
