package e2e

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/test/kafkatest"
)

const (
	// spreadWithin is how long it may take until lanes lie where their bytes want them.
	spreadWithin = 2 * time.Minute
	// steadyFor is longer than the pause between two looks for a better place.
	steadyFor = 40 * time.Second
	// unevenAtMost is how much more than the mean a node may have to copy.
	unevenAtMost = 0.25
)

// A topic of eight lanes has nine tenths of the bytes, two of two lanes have the rest: the busy lanes are spread over the
// nodes, and no node has much more to copy than the others.
func TestTrio_BusyTopicIsSpread(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	c := &trio{t: t, src: src, dst: dst, rand: rand.New(rand.NewPCG(seeded(t), 200))}
	name := kafkatest.TopicName(t)
	for i, lanes := range []int32{8, 2, 2} {
		c.topics = append(c.topics, kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: fmt.Sprint(name, "-", i), Partitions: lanes}))
	}
	weights := c.weights()
	stop := c.writeWeighed(t, weights)
	c.files()
	c.start(c.rand.Perm(3)...)
	first := c.awaitSpread(t, weights)
	rest(t.Context(), steadyFor)
	last := c.awaitSpread(t, weights)
	t.Logf("%d lanes moved within %s of being spread", moves(first, last), steadyFor)
	if n := moves(first, last); n > len(weights)/4 {
		t.Errorf("%d lanes moved although nothing had to", n)
	}
	stop()
	c.nodes[0].equal(c.src, c.dst, c.topics...)
	for _, s := range c.nodes {
		s.stop()
	}
}

// awaitSpread waits until the lanes lie where they should, and returns who has which.
func (c *trio) awaitSpread(t *testing.T, weights map[string]float64) (by map[string]int) {
	t.Helper()
	kafkatest.Eventually(t, spreadWithin, func() (bool, string) {
		var why string
		if by, why = c.shares([]int{0, 1, 2}); why != "" || len(by) != len(weights) {
			return false, fmt.Sprintf("%d of %d lanes are copied: %s", len(by), len(weights), why)
		}
		busy, loads := c.loads(by, weights)
		return slices.Equal(busy, []int{2, 3, 3}) && slices.Max(loads)*3 <= 1+unevenAtMost, fmt.Sprintf("busy lanes %v, shares of the bytes %.2f", busy, loads)
	})
	return by
}

// weights are each lane's share of all bytes.
func (c *trio) weights() map[string]float64 {
	w := make(map[string]float64)
	for i, topic := range c.topics {
		n := partitions(c.t, c.src, topic)
		for p := range n {
			if w[laneKey(topic, p)] = 0.05 / float64(n); i == 0 {
				w[laneKey(topic, p)] = 0.9 / float64(n)
			}
		}
	}
	return w
}

// writeWeighed writes to all lanes as they weigh, until stop is called.
func (c *trio) writeWeighed(t *testing.T, weights map[string]float64) (stop func()) {
	t.Helper()
	cl := ownClient(t, c.src, kgo.ProducerBatchCompression(kgo.NoCompression()))
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		for ctx.Err() == nil {
			var rs []*kgo.Record
			for lane, w := range weights {
				topic, p := splitLane(t, lane)
				rs = append(rs, &kgo.Record{Topic: topic, Partition: p, Value: noise(int(100_000*w), rand.Uint64())})
			}
			if err := produce(context.WithoutCancel(ctx), cl, rs); err != nil {
				t.Error(err)
			}
			rest(ctx, 100*time.Millisecond)
		}
	}()
	stop = func() { cancel(); <-done }
	t.Cleanup(stop)
	return stop
}

// loads are how many busy lanes each node has, in order of size, and the share of all bytes of each.
func (c *trio) loads(by map[string]int, weights map[string]float64) (busy []int, loads []float64) {
	busy, loads = make([]int, 3), make([]float64, 3)
	for lane, node := range by {
		loads[node] += weights[lane]
		if topic, _ := splitLane(c.t, lane); topic == c.topics[0] {
			busy[node]++
		}
	}
	slices.Sort(busy)
	return busy, loads
}
