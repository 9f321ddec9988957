package e2e

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/test/kafkatest"
)

// Any node takes an order, and the one that has the lane carries it out: a lane that stopped on one node is retried through
// another one, a pause holds the lanes of all, and translations are exact wherever they are asked for.
func TestTrio_OrdersReachEveryNode(t *testing.T) {
	kafkatest.Long(t)
	c := newTrio(t)
	c.startAll()
	c.x.end()
	at := c.worker()
	lanes := c.steadyOf(c.awaitSettled(), at)
	var p int32
	if _, err := fmt.Sscan(lanes[0][strings.LastIndex(lanes[0], "/")+1:], &p); err != nil {
		t.Fatal(err)
	}
	asked := c.nodes[others(at)[c.rand.IntN(2)]]
	lane := fmt.Sprintf("%s:%s/%d", asked.link(), c.steady, p)

	setTopic(t, c.dst, c.steady, map[string]string{"max.message.bytes": "10000"})
	cl, err := kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(c.src.Brokers()...), kgo.DisableClientMetrics()}, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))...)
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	if err := produce(t.Context(), cl, []*kgo.Record{{Topic: c.steady, Partition: p, Value: bytes.Repeat([]byte{'x'}, 50_000)}}); err != nil {
		t.Fatal(err)
	}
	stopped := func() string { return asked.command("lanes", "list", "--state", "stopped").stdout }
	kafkatest.Eventually(t, copyPatience, func() (bool, string) { s := stopped(); return strings.Contains(s, lane), s })
	if s := stopped(); !strings.Contains(s, "too_large") || !strings.Contains(s, nodeName(at)) {
		t.Errorf("the lane that stopped on %s is shown as\n%s", nodeName(at), s)
	}
	setTopic(t, c.dst, c.steady, map[string]string{"max.message.bytes": "1000000"})
	asked.command("lanes", "retry", lane, "--yes").want(t, 0)
	asked.equal(c.src, c.dst, c.topics...)

	asked.command("links", "pause", asked.link(), "--yes").want(t, 0)
	for i := range 3 {
		kafkatest.Eventually(t, copyPatience, func() (bool, string) {
			out := c.nodes[i].command("lanes", "list", "--state", "copying", "-o", "csv").stdout
			return strings.Count(out, "\n") == 1, out // the head alone
		})
	}
	asked.command("links", "resume", asked.link(), "--yes").want(t, 0)
	end := kafkatest.End(t, c.src, c.steady, p)
	if err := produce(t.Context(), cl, some(c.rand, c.steady, p, 5)); err != nil {
		t.Fatal(err)
	}
	asked.equal(c.src, c.dst, c.topics...)
	for i := range 3 {
		if got := c.nodes[i].translated(c.steady, p, end); got != fmt.Sprint(end, " exact") {
			t.Errorf("%s translates %d to %s", nodeName(i), end, got)
		}
	}
	for _, i := range c.living() {
		c.nodes[i].stop()
	}
}

// A worker has the leader sync a raised limit, instead of stopping its lane.
func TestTrio_WorkerHasALimitSynced(t *testing.T) {
	kafkatest.Long(t)
	c := newTrio(t)
	c.startAll()
	c.x.end()
	lane := c.steadyOf(c.awaitSettled(), c.worker())[0]
	var p int32
	if _, err := fmt.Sscan(lane[strings.LastIndex(lane, "/")+1:], &p); err != nil {
		t.Fatal(err)
	}
	setTopic(t, c.src, c.steady, map[string]string{"max.message.bytes": "4194304"})
	put(t, ownClient(t, c.src, kgo.ProducerBatchMaxBytes(4<<20)), c.steady, p, []*kgo.Record{{Value: noise(2_000_000, 1)}})
	c.nodes[0].equal(c.src, c.dst, c.topics...)
	for i, node := range c.nodes {
		if strings.Contains(node.now().log(), "syncing them failed") {
			t.Errorf("%s waited for the leader's next pass", nodeName(i))
		}
	}
}
