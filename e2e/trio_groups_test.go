package e2e

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/api"
	"lockstep/internal/test/kafkatest"
)

// A group reads on the source all the time. The node that keeps its position on the target is killed; another one does it
// from then on, and at the end the group stands at the very same records.
func TestTrio_GroupAfterTheLeadersLoss(t *testing.T) {
	t.Parallel()
	group := linkName()
	c := newTrio(t, keeping(group))
	c.startAll()
	leave := c.reads(t, group)
	was := c.awaitMoves(t, group, stands{})
	leader := c.leader(0, 1, 2)
	c.nodes[leader].kill()
	c.leader(others(leader)...)
	was = c.awaitMoves(t, group, was)
	c.awaitMoves(t, group, was)
	leave()
	c.watch.awaitMoving(t, copyPatience) // the group stands in the middle of the log
	c.start(leader)
	c.x.end()
	c.nodes[0].equal(c.src, c.dst, c.topics...)
	c.standAtTheSameRecords(t, group)
	c.end()
}

// reads lets a member of a group read the steady topic on the source, and commit, until leave is called.
func (c *trio) reads(t *testing.T, group string) (leave func()) {
	t.Helper()
	cl := ownClient(t, c.src, kgo.ConsumerGroup(group), kgo.ConsumeTopics(c.steady), kgo.DisableAutoCommit(),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		for ctx.Err() == nil {
			if rs := cl.PollRecords(ctx, 50).Records(); len(rs) > 0 {
				if err := cl.CommitRecords(context.WithoutCancel(ctx), rs...); err != nil {
					t.Errorf("commit of group %s: %v", group, err)
				}
			}
			rest(ctx, 20*time.Millisecond)
		}
	}()
	leave = func() { cancel(); <-done; cl.Close() }
	t.Cleanup(leave)
	return leave
}

// awaitMoves waits until the group stands elsewhere on the target, in every lane.
func (c *trio) awaitMoves(t *testing.T, group string, was stands) (now stands) {
	t.Helper()
	kafkatest.Eventually(t, groupPatience, func() (bool, string) {
		now = standing(t, c.dst, group)
		for lane := range now {
			if now[lane] <= was[lane] {
				return false, fmt.Sprintf("%s still stands at %d", lane, now[lane])
			}
		}
		return len(now) == int(c.lively), fmt.Sprintf("the group stands at %v; the service says %s", now, c.nodes[c.living()[0]].groupText(group))
	})
	return now
}

// standAtTheSameRecords waits until the next record that the group reads is the same on both sides, in every lane.
func (c *trio) standAtTheSameRecords(t *testing.T, group string) {
	t.Helper()
	on := standing(t, c.src, group)
	if len(on) != int(c.lively) {
		t.Fatalf("on the source the group stands at %v", on)
	}
	for lane, next := range on {
		topic, p := splitLane(t, lane)
		want := recordAt(t, c.src, topic, p, next)
		kafkatest.Eventually(t, groupPatience, func() (bool, string) {
			at := standing(t, c.dst, group)[lane]
			got := recordAt(t, c.dst, topic, p, at)
			return string(got.Value) == string(want.Value), fmt.Sprintf("%s: at %d on the target the group reads %.40q next, at %d on the source %.40q", lane, at, got.Value, next, want.Value)
		})
	}
}

// A group's lag has its seconds whichever node copies the partition.
func TestTrio_LagHasSecondsOnEveryNode(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	r, _ := newTrioRound(t, src, dst)
	for p := range int32(sharedLanes) {
		commitAt(t, src, fmt.Sprint(r.groups, "-", p), r.topic, p, 1)
	}
	for p := range sharedLanes {
		r.s.awaitGroup(fmt.Sprint(r.groups, "-", p), groupPatience, func(g api.GroupDetail) bool {
			return g.LagSeconds != nil && *g.LagSeconds > 1 && g.LagAtLeast
		})
	}
}
