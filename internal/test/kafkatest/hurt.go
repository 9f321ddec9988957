package kafkatest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Kill ends a broker as a power cut does (SIGKILL); what it had not replicated may be lost.
func (c *Cluster) Kill(t testing.TB, node int32) {
	t.Helper()
	c.node(node).away.Store(true)
	if err := c.node(node).proc.kill(); err != nil {
		t.Fatalf("kill node %d: %v", node, err)
	}
}

// Stop ends a broker cleanly, which moves its leaderships first.
func (c *Cluster) Stop(t testing.TB, node int32) {
	t.Helper()
	c.node(node).away.Store(true)
	if err := c.node(node).proc.stop(time.Minute); err != nil {
		t.Fatalf("stop node %d: %v", node, err)
	}
}

// Restart starts brokers that were killed or stopped, and returns when the metadata names them again. They are started
// together, since none becomes ready without a quorum.
func (c *Cluster) Restart(t testing.TB, nodes ...int32) {
	t.Helper()
	for _, node := range nodes {
		n := c.node(node)
		if !n.proc.exited() {
			t.Fatalf("restart node %d: it still runs", node)
		}
		n.away.Store(false)
		if err := n.start(c.in, c.opts.HeapMB); err != nil {
			t.Fatalf("restart node %d: %v", node, err)
		}
	}
	for _, node := range nodes {
		c.awaitNode(t, node)
	}
}

func (c *Cluster) awaitNode(t testing.TB, node int32) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), Deadline(c.opts.ReadyIn))
	defer cancel()
	err := c.await(ctx, func(ctx context.Context) error {
		ok, err := c.registered(ctx, node)
		if err == nil && !ok {
			err = errors.New("not registered yet")
		}
		if err == nil {
			err = c.renewProduceConn(ctx, node)
		}
		return err
	})
	if err != nil {
		t.Fatalf("restart node %d: %v", node, err)
	}
}

// renewProduceConn sends an empty produce request: a client notices only then that its connection is dead, and
// ProduceRaw does not retry.
func (c *Cluster) renewProduceConn(ctx context.Context, node int32) error {
	req := kmsg.NewPtrProduceRequest()
	req.Acks, req.TimeoutMillis = -1, 1000
	_, err := Broker(c, node).Request(ctx, pinned{req, produceByName})
	return err
}

// Freeze halts a broker's process with all its connections open (SIGSTOP), as a long pause of its machine does. It
// resumes after Thaw, or at the test's end.
func (c *Cluster) Freeze(t testing.TB, node int32) {
	t.Helper()
	c.node(node).away.Store(true)
	p := c.node(node).proc
	if err := p.signal(sigFreeze); err != nil {
		t.Fatalf("freeze node %d: %v", node, err)
	}
	t.Cleanup(func() { c.Thaw(t, node) })
	Eventually(t, 10*time.Second, func() (bool, string) { return isFrozen(p.cmd.Process.Pid), "some of its threads still run" })
}

// Thaw resumes a frozen broker; it does nothing to one that runs or has exited.
func (c *Cluster) Thaw(t testing.TB, node int32) {
	t.Helper()
	n := c.node(node)
	if err := n.proc.signal(sigThaw); err != nil {
		t.Fatalf("thaw node %d: %v", node, err)
	}
	n.away.Store(n.proc.exited())
}

// tellSame returns an error unless all brokers that the test has not taken away report these leaders of the topic. A thawed
// broker acts as the leader of its old partitions until its metadata catches up.
func (c *Cluster) tellSame(ctx context.Context, topic string, want []leaderOf) error {
	for _, n := range c.nodes {
		if n.away.Load() {
			continue
		}
		got, err := metadataOf(ctx, c, n.id, topic)
		if err != nil {
			return fmt.Errorf("node %d: %w", n.id, err)
		}
		if !slices.Equal(got, want) {
			return fmt.Errorf("%s: node %d says %+v, another one %+v", topic, n.id, got, want)
		}
	}
	return nil
}

// Leader returns the id of the broker that leads the partition; the test fails when there is none for long.
func (c *Cluster) Leader(t testing.TB, topic string, partition int32) int32 {
	t.Helper()
	leader, err := askLeader(t.Context(), c, topic, partition, func(p leaderOf) (int32, error) { return p.leader, nil })
	if err != nil {
		t.Fatalf("find leader of %s/%d: %v", topic, partition, err)
	}
	return leader
}
