package e2e

import (
	"fmt"
	"testing"
	"time"

	"lockstep/api"
	"lockstep/internal/test/kafkatest"
)

// A failover while everything lives that could spoil it: writers on the source, three nodes that copy, one of them cut off from the
// others, and a broker of the target that freezes and wakes up again. Nothing is appended to a sealed lane.
func TestFailover_EverybodyGoesOn(t *testing.T) {
	kafkatest.Long(t)
	cs := kafkatest.StartAll(t, kafkatest.Options{HeapMB: 400}, kafkatest.Options{Nodes: 3, HeapMB: 400})
	src, dst := cs[0], cs[1]
	c := newTrioBetween(t, src, dst, 18, "replication_factor: 3")
	c.startAll()
	link, cut := c.nodes[0].link(), c.leader(0, 1, 2)
	c.x.dense()
	c.apart(cut, true)
	operator := c.nodes[others(cut)[0]]

	frozen := dst.Leader(t, c.steady, 0)
	dst.Freeze(t, frozen)
	thaw := time.AfterFunc(12*time.Second, func() { dst.Thaw(t, frozen) }) // in the middle of the seals
	defer thaw.Stop()
	code := operator.command("failover", "run", link, "--yes", "--force").show(t).code
	for try := 0; code == 5 && try < 5; try++ {
		code = operator.command("failover", "resume", link, "--yes").show(t).code
	}
	if code != 0 {
		t.Fatalf("the failover ended with exit code %d", code)
	}
	if thaw.Stop() {
		dst.Thaw(t, frozen)
	}
	kafkatest.AwaitLeaders(t, dst, c.steady) // at first the resumed broker responds as the leader, with its old high watermark
	was, there := logEnds(t, dst, c.topics...), stableEnds(t, src, c.steady)[c.steady][0]
	for _, s := range c.nodes {
		kafkatest.Eventually(t, time.Minute, func() (bool, string) {
			ls, err := s.client.Links(t.Context())
			return err == nil && len(ls) == 1 && ls[0].State == api.LinkStateFailedOver, fmt.Sprintf("%+v, %v", ls, err)
		})
	}
	kafkatest.Eventually(t, time.Minute, func() (bool, string) {
		now := stableEnds(t, src, c.steady)[c.steady][0]
		return now > there+200, fmt.Sprintf("the source went on from %d to %d", there, now)
	})
	was.unchanged(t, logEnds(t, dst, c.topics...))
}
