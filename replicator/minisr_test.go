package replicator

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/offsetsync"
)

// Whatever a batch keeps failing with, and whether it is repaired or its lane reopened, the retries slow down.
//
//lockstep:race
func TestLane_RetriesBackOff(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		err error
		age time.Duration
	}{
		"below min ISR":                  {err: kerr.NotEnoughReplicas},
		"below min ISR after the append": {err: kerr.NotEnoughReplicasAfterAppend},
		"not authorized":                 {err: kerr.TopicAuthorizationFailed},
		"not the leader":                 {err: kerr.NotLeaderForPartition},
		"old records without a response": {err: errors.New("connection cut"), age: 48 * time.Hour},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m, l, s := newOpenLane(t)
			var delays []time.Duration
			m.pause = func(_ context.Context, d time.Duration) bool { delays = append(delays, d); return true }
			m.run = func(task func(context.Context)) { task(t.Context()) }
			fail := func() {
				if !l.sendable() {
					feedAged(t, l, c.age, l.landing.cursor.Src, 1)
				}
				l.settle(l.take(s), -1, c.err)
				if l.m.opener.endRepair(l, nil); l.phase == phaseOpening {
					l.begin(offsetsync.Opening{N: l.opening.n + 1, Term: testTerm, Origin: l.landing.cursor})
				}
			}
			for range 12 {
				fail()
			}
			if len(delays) != 11 || delays[10] < time.Second || delays[10] > 3*time.Second {
				t.Fatalf("delays %v, want none before the first retry and about 2 s at last", delays)
			}
			if !l.sendable() {
				feedAged(t, l, c.age, l.landing.cursor.Src, 1)
			}
			l.settle(l.take(s), 10, nil)
			if fail(); len(delays) != 11 {
				t.Errorf("the first retry after an acknowledgement waits %s", delays[11])
			}
		})
	}
}

//lockstep:race
func TestLane_NamesTheBrokersOutOfSync(t *testing.T) {
	t.Parallel()
	part := kafka.PartMeta{Partition: 4, Leader: 1, Replicas: []int32{3, 1, 2}, ISR: []int32{1}}
	if text := belowMinISR("orders", part, 1); text != "" {
		t.Errorf("with enough replicas: %s", text)
	}
	m, l, pass := clocked(t)
	s := &sender{pool: m.senders}
	l.clearFaultLocked(m.now()) // it has no source here
	feed(t, l, 100, 1)
	o := l.take(s)
	if parts := l.awaitedParts(m.now()); len(parts) > 0 {
		t.Errorf("a healthy lane has the ISRs of %v checked", parts)
	}
	pass(retryingAfter + time.Second)
	if parts := l.awaitedParts(m.now()); len(parts) != 1 || parts[0] != l.dstPart() {
		t.Errorf("a lane without a response waits for %v", parts)
	}
	l.target.noteISR(belowMinISR("orders", part, 2))
	l.checkOverdue(m.now())
	got := l.status(m.now())
	if got.State != model.StateRetrying || got.Reason != model.ReasonMinISR || !strings.Contains(got.Detail, "min.insync.replicas=2: brokers 2, 3 are out of sync") {
		t.Errorf("the lane is %s %s: %s", got.State, got.Reason, got.Detail)
	}
	l.settle(o, 10, nil)
	if got := l.status(m.now()); got.State != model.StateCopying || got.Reason != model.ReasonNone {
		t.Errorf("after the response the lane is %s %s: %s", got.State, got.Reason, got.Detail)
	}
}

// The client retries a write to the state topic without end, so the lane gets no error from it.
//
//lockstep:race
func TestLane_RetriesWhileItsJumpsAreNotStored(t *testing.T) {
	t.Parallel()
	m, l, pass := clocked(t)
	l.clearFaultLocked(m.now())
	after := func(d time.Duration) model.LaneStatus {
		l.checkOverdue(m.now())
		pass(d)
		l.checkOverdue(m.now())
		return l.status(m.now())
	}
	feed(t, l, 105, 1)
	first := l.takePlan()
	feed(t, l, 110, 1)
	after(retryingAfter - time.Second)
	l.planStored(first)
	l.settle(l.take(&sender{pool: m.senders}), 10, nil)
	second := l.takePlan()
	if got := after(retryingAfter - time.Second); got.State != model.StateCopying {
		t.Errorf("after two slow writes the lane is %s %s", got.State, got.Reason)
	}
	if got := after(2 * time.Second); got.State != model.StateRetrying || got.Reason != model.ReasonStateTopic {
		t.Errorf("while a write hangs the lane is %s %s", got.State, got.Reason)
	}
	l.planStored(second)
	l.settle(l.take(&sender{pool: m.senders}), 11, nil)
	if got := after(time.Minute); got.State != model.StateCopying {
		t.Errorf("after the write the lane is %s %s: %s", got.State, got.Reason, got.Detail)
	}
}
