package replicator

import (
	"strings"
	"testing"
	"time"

	"lockstep/internal/kafka"
	"lockstep/internal/model"
)

// clocked is a lane whose manager's clock a test moves.
func clocked(t *testing.T) (*Manager, *lane, func(time.Duration)) {
	t.Helper()
	m, l, _ := newOpenLane(t)
	now := m.now()
	m.now = func() time.Time { return now }
	l.fetch.via = &fetcher{pool: m.fetchers, broker: 1}
	return m, l, func(d time.Duration) { now = now.Add(d) }
}

//lockstep:race
func TestLane_HangingTransactionShowsAfterAMinute(t *testing.T) {
	t.Parallel()
	m, l, pass := clocked(t)
	l.noteFetchResponse(0, 100, 130, m.now())
	p := kafka.Producer{PID: 9, Epoch: 2, TxnStart: 100, LastTimestamp: m.now().Add(-time.Hour).UnixMilli()}
	look := func() {
		if w, ok := l.waitsForTxn(m.now()); ok {
			l.showHangingTxn(w, p, txnAge(p, w.since, m.now()), m.now())
		}
	}
	pass(59 * time.Second)
	if look(); l.state != model.StateCopying {
		t.Fatalf("after 59 s the lane is %s", l.state)
	}
	l.noteFetchResponse(0, 100, 140, m.now()) // the high watermark advances; the last stable offset does not
	pass(2 * time.Second)
	look()
	if l.state != model.StateRetrying || l.reason != model.ReasonHangingTxn || !strings.Contains(l.detail, "producer id 9, epoch 2") ||
		!strings.Contains(l.detail, "40 source offsets") || !strings.Contains(l.detail, "1h1m1s old") {
		t.Fatalf("after 61 s the lane is %s, %s: %q", l.state, l.reason, l.detail)
	}
	l.noteFetchResponse(0, 101, 140, m.now())
	if l.state != model.StateCopying {
		t.Errorf("after the stable end moved the lane is %s", l.state)
	}
}

func TestLane_NoHangingTransactionWhereNothingWaits(t *testing.T) {
	t.Parallel()
	m, l, pass := clocked(t)
	l.noteFetchResponse(0, 100, 100, m.now())
	pass(time.Hour)
	if _, ok := l.waitsForTxn(m.now()); ok {
		t.Error("a lane at the end of its source waits for a transaction")
	}
	l.noteFetchResponse(0, 100, 130, m.now()) // a transaction has just begun
	if _, ok := l.waitsForTxn(m.now()); ok {
		t.Error("a transaction that has just begun counts as old as the idle time before it")
	}
	l.noteFetchResponse(0, 120, 130, m.now())
	pass(time.Hour)
	if _, ok := l.waitsForTxn(m.now()); ok {
		t.Error("a lane that has not copied up to the stable end waits for a transaction")
	}
}

//lockstep:race
func TestOpenTxn_TheOneThatHolds(t *testing.T) {
	t.Parallel()
	ps := []kafka.Producer{{PID: 1, TxnStart: -1}, {PID: 2, TxnStart: 150}, {PID: 3, TxnStart: 90}, {PID: 4, TxnStart: 100}}
	if p, ok := openTxn(ps, 100); !ok || p.PID != 3 {
		t.Errorf("found %+v, %v", p, ok)
	}
	if p, ok := openTxn(ps[:2], 100); ok {
		t.Errorf("found %+v, which begins behind the stable end", p)
	}
}

//lockstep:race
func TestLane_ThrottledIsNoFault(t *testing.T) {
	t.Parallel()
	m, l, pass := clocked(t)
	l.noteFetchResponse(0, 200, 200, m.now())
	if s := l.status(m.now()); s.Reason != model.ReasonNone {
		t.Fatalf("shows %s", s.Reason)
	}
	m.noteThrottle(sideSource, &l.fetch.via.throttle, 1500)
	s := l.status(m.now())
	if s.State != model.StateCopying || s.Reason != model.ReasonThrottled || !strings.Contains(s.Detail, "source broker 1 throttled Lockstep for 1.5s") {
		t.Errorf("shows %s, %s: %q", s.State, s.Reason, s.Detail)
	}
	pass(12 * time.Second)
	if s := l.status(m.now()); s.Reason != model.ReasonNone {
		t.Errorf("still shows %s", s.Reason)
	}
}

//lockstep:race
func TestLane_BehindAndQuietIsStuck(t *testing.T) {
	t.Parallel()
	m, l, pass := clocked(t)
	l.noteFetchResponse(0, 100, 100, m.now())
	pass(time.Hour)
	if !l.quiet(m.now()) {
		t.Fatal("a lane that heard nothing for an hour is not looked at")
	}
	if l.checkStuck(100, m.now()) != nil || l.checkStuck(105, m.now()) != nil {
		t.Fatal("records that have just come make an idle lane stuck")
	}
	l.noteFetchResponse(0, 105, 105, m.now())
	pass(behindFor)
	if l.checkStuck(105, m.now()) != nil {
		t.Fatal("a lane that has just heard of them is stuck")
	}
	pass(quietAfter)
	if l.checkStuck(105, m.now()) != nil {
		t.Fatal("stuck at the first look")
	}
	pass(behindFor)
	if f := l.checkStuck(105, m.now()); f != l.fetch.via || l.state != model.StateRetrying || l.reason != model.ReasonInternal {
		t.Fatalf("not stuck: %s %s", l.state, l.reason)
	}
	l.noteFetchResponse(0, 105, 105, m.now())
	if l.state != model.StateCopying {
		t.Errorf("after an answer the lane is %s", l.state)
	}
	pass(time.Hour)
	l.fetch.via.blocked.Store(true)
	if l.quiet(m.now()) {
		t.Error("a lane whose fetcher waits for memory or its limit counts as quiet")
	}
}

// Such a lane has no request of its own that could fail.
//
//lockstep:race
func TestLane_RetriesWhileItCannotSend(t *testing.T) {
	t.Parallel()
	for detail, watch := range map[string]func(*Manager, *lane){
		"to name the partition's leader":        func(m *Manager, l *lane) { m.senders.noteUnsent(l, nil, m.now()) },
		"does not respond to a produce request": func(m *Manager, l *lane) { l.noteBlockedBy(&sender{pool: m.senders}, m.now()) },
	} {
		m, l, pass := clocked(t)
		l.clearFaultLocked(m.now())
		feed(t, l, 100, 1)
		watch(m, l)
		pass(retryingAfter + time.Second)
		l.checkOverdue(m.now())
		if got := l.status(m.now()); got.State != model.StateRetrying || !strings.Contains(got.Detail, detail) {
			t.Errorf("the lane is %s: %q, want retrying: %q", got.State, got.Detail, detail)
		}
		l.settle(l.take(&sender{pool: m.senders}), 10, nil)
		if got := l.status(m.now()); got.State != model.StateCopying {
			t.Errorf("after a response the lane is %s: %q", got.State, got.Detail)
		}
	}
}
