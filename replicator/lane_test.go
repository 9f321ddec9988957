package replicator

import (
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/config"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/internal/test/linktest"
	"lockstep/offsetsync"
	"lockstep/replicator/batch"
)

// newTestManager returns a manager whose loops do not run: lanes can be driven by hand.
func newTestManager(t *testing.T) *Manager {
	t.Helper()
	now := time.UnixMilli(1_700_000_000_000)
	// The clients are made, and never asked: dialling does no I/O.
	cl := linktest.DialWith(t, config.Cluster{Name: "none", Brokers: []string{"127.0.0.1:1"}}, kafka.Options{})
	m, err := New(Options{Link: "dr", Owner: "me", Source: cl, Target: cl, Budget: NewBudget(1 << 20), Metrics: NewMetrics(prometheus.NewRegistry()),
		Logger: slog.New(slog.DiscardHandler), Now: func() time.Time { return now }})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		m.stopWork(errStopped)
		m.tasks.Wait()
	})
	return m
}

var testTerm = model.Term{N: 3, PID: 42, Epoch: 2, Owner: "me"}

// newOpenLane returns a lane that was opened at source offset 100 and target offset 10.
func newOpenLane(t *testing.T) (*Manager, *lane, *sender) {
	t.Helper()
	m := newTestManager(t)
	l := newLane(m, Assignment{Lane: model.Lane{Link: "dr", Topic: "orders"}, Identity: model.Identity{DstTopic: "orders"}}, m.now())
	m.lanes[l.id] = l
	l.begin(offsetsync.Opening{N: 1, Term: testTerm, Origin: model.Cursor{Src: 100, Dst: 10, SrcEpoch: -1}})
	return m, l, &sender{pool: m.senders}
}

// feed prepares batches of the given record counts at consecutive source offsets, stamped with the present time.
func feed(t *testing.T, l *lane, from int64, counts ...int) {
	t.Helper()
	feedAged(t, l, 0, from, counts...)
}

// feedAged is feed with records of a certain age.
func feedAged(t *testing.T, l *lane, age time.Duration, from int64, counts ...int) {
	t.Helper()
	fetchInto(t, l, batch.CodecNone, age, from, counts...)
	for l.m.preparers.prepareNext(l) {
	}
}

// fetchInto gives the lane a chunk of such batches.
func fetchInto(t *testing.T, l *lane, codec int8, age time.Duration, from int64, counts ...int) {
	t.Helper()
	codecs, err := batch.NewCodecs(1 << 20)
	if err != nil {
		t.Fatal(err)
	}
	var raw []byte
	first := from
	for _, n := range counts {
		rs := make([]batch.Record, n)
		for i := range rs {
			rs[i] = batch.Record{Offset: from + int64(i), Timestamp: l.m.now().Add(-age).UnixMilli(), Value: []byte("v")}
		}
		built, err := codecs.Encode(rs, codec, 0)
		if err != nil {
			t.Fatal(err)
		}
		b := built[0].Bytes
		for i := range 8 {
			b[i] = byte(from >> (56 - 8*i)) // the base offset is outside of the checksum
		}
		raw = append(raw, b...)
		from += int64(n)
	}
	l.accept(chunk{gen: l.gen, from: first, raw: raw, buf: newBuffer(l.m.budget, int64(len(raw))), at: l.m.now()})
}

// A panic in one lane's batch stops that lane, reports the source offset, and sends no partly prepared data. Other lanes continue.
//
//lockstep:race
func TestLane_PanicStopsOnlyItsLane(t *testing.T) {
	t.Parallel()
	m, l, s := newOpenLane(t)
	other := newLane(m, Assignment{Lane: model.Lane{Link: "dr", Topic: "payments"}, Identity: model.Identity{DstTopic: "payments"}}, m.now())
	m.lanes[other.id] = other
	other.begin(offsetsync.Opening{N: 1, Term: testTerm, Origin: model.Cursor{SrcEpoch: -1}})
	m.codecs = nil            // decoding now panics
	l.prepare.singlyTo = 1000 // this lane decodes, as after a rejected record
	feed(t, l, 100, 1, 5, 1)
	if got := l.status(m.now()); got.State != model.StateStopped || got.Reason != model.ReasonInternal || !strings.Contains(got.Detail, "source offset 100") {
		t.Errorf("the lane is %s %s: %s", got.State, got.Reason, got.Detail)
	}
	if sent := takeAll(l, s); len(sent) > 0 || l.load.buffered != 0 || l.landing.cursor.Src != 100 {
		t.Errorf("%d batches were sent, %d bytes are held, next is %d", len(sent), l.load.buffered, l.landing.cursor.Src)
	}
	feed(t, other, 0, 3)
	if sent := takeAll(other, s); len(sent) != 1 {
		t.Errorf("the other lane sent %d batches", len(sent))
	}
}

// withoutMerging gives the lane a target that accepts one batch of a few records from feed, and nothing larger.
func withoutMerging(l *lane) { l.limits.MaxBytes = 100 }

// takeMerged is take as a sender meets it: where a merge comes first, that is done.
func takeMerged(l *lane, s *sender) *outgoing {
	if o := l.take(s); o != nil || !l.m.mergers.mergeNext(l) {
		return o
	}
	return takeMerged(l, s)
}

func takeAll(l *lane, s *sender) (os []*outgoing) {
	for o := l.take(s); o != nil; o = l.take(s) {
		os = append(os, o)
	}
	return os
}

func TestLane_WindowIsOneUntilTheFirstAnswer(t *testing.T) {
	t.Parallel()
	_, l, s := newOpenLane(t)
	withoutMerging(l)
	feed(t, l, 100, 1, 1, 1, 1, 1, 1, 1)
	first := takeAll(l, s)
	if len(first) != 1 {
		t.Fatalf("sent %d batches before the first answer, want 1", len(first))
	}
	l.settle(first[0], 10, nil)
	if got := takeAll(l, s); len(got) != maxInFlight {
		t.Fatalf("sent %d batches after the first answer, want %d", len(got), maxInFlight)
	}
}

func TestLane_WindowIsOneWhileTheProducerMayBeForgotten(t *testing.T) {
	t.Parallel()
	m, l, s := newOpenLane(t)
	m.senders.producerExpiry = time.Hour
	feed(t, l, 100, 1, 1, 1, 1)
	o := l.take(s)
	o.maxTS = m.now().Add(-31 * time.Minute).UnixMilli()
	l.settle(o, 10, nil)
	if got := takeAll(l, s); len(got) != 1 {
		t.Fatalf("sent %d batches behind an old record, want 1", len(got))
	}
}

func TestLane_OldSmallBatchesAreMerged(t *testing.T) {
	t.Parallel()
	_, l, s := newOpenLane(t)
	feedAged(t, l, 48*time.Hour, 100, 3, 4, 5)
	feedAged(t, l, 48*time.Hour, 120, 2) // behind a hole
	first := takeMerged(l, s)
	if first == nil || first.n != 12 || first.srcEnd != 112 {
		t.Fatalf("first batch is %+v, want 12 records up to source offset 112", first)
	}
	if h, err := batch.Parse(first.raw); err != nil || h.Count != 12 || h.BaseSeq != 0 || h.PID != testTerm.PID {
		t.Fatalf("header %+v, %v", h, err)
	}
	l.settle(first, 10, nil)
	l.planStored(l.takePlan())
	second := l.take(s)
	if second == nil || second.count != 12 || second.n != 2 {
		t.Fatalf("second batch is %+v, want 2 records behind the first 12", second)
	}
	if l.m.budget.Used() != int64(len(second.raw)) {
		t.Fatalf("budget holds %d bytes, one batch of %d is left", l.m.budget.Used(), len(second.raw))
	}
}

func TestLane_SettleMovesTheCursor(t *testing.T) {
	t.Parallel()
	_, l, s := newOpenLane(t)
	feed(t, l, 100, 3, 2)
	l.settle(l.take(s), 10, nil)
	l.settle(l.take(s), 13, nil)
	if want := (model.Cursor{Src: 105, Dst: 15, Count: 5, SrcEpoch: -1}); l.landing.cursor != want {
		t.Fatalf("cursor is %+v, want %+v", l.landing.cursor, want)
	}
	if l.load.buffered != 0 || l.m.budget.Used() != 0 {
		t.Fatalf("lane holds %d bytes, budget %d, after everything was settled", l.load.buffered, l.m.budget.Used())
	}
}

func TestLane_JumpWaitsForItsPlan(t *testing.T) {
	t.Parallel()
	_, l, s := newOpenLane(t)
	feed(t, l, 107, 2) // source offsets 100 to 106 hold nothing
	if o := l.take(s); o != nil {
		t.Fatal("a batch behind a jump was sent before the jump was durable")
	}
	p := l.takePlan()
	if len(p.jumps) != 1 || p.jumps[0] != (model.Jump{Count: 0, Src: 107}) {
		t.Fatalf("jumps are %v", p.jumps)
	}
	l.planStored(p)
	if o := l.take(s); o == nil {
		t.Fatal("the batch was not sent after its jump was durable")
	}
}

//lockstep:race
func TestLane_RefusalsOfAllKinds(t *testing.T) {
	t.Parallel()
	unknown := errors.New("connection cut")
	for name, c := range map[string]struct {
		err    error
		want   phase
		reason model.Reason
	}{
		"moved leader is repaired":         {err: kerr.NotLeaderForPartition, want: phaseRepairing},
		"no answer is repaired":            {err: unknown, want: phaseRepairing},
		"below min ISR is repaired":        {err: kerr.NotEnoughReplicas, want: phaseRepairing},
		"newer epoch enters anew":          {err: kerr.InvalidProducerEpoch, want: phaseOpening},
		"first sequence error is repaired": {err: kerr.OutOfOrderSequenceNumber, want: phaseRepairing},
		"one too large record stops":       {err: kerr.MessageTooLarge, want: phaseStopped, reason: model.ReasonTooLarge},
		"time stamp stops":                 {err: kerr.InvalidTimestamp, want: phaseStopped, reason: model.ReasonTimestampRefused},
		"bad record stops":                 {err: kerr.InvalidRecord, want: phaseStopped, reason: model.ReasonRefused},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, l, s := newOpenLane(t)
			feed(t, l, 100, 1, 1)
			l.settle(l.take(s), -1, c.err)
			l.mu.Lock()
			defer l.mu.Unlock()
			if l.phase != c.want || l.reason != c.reason {
				t.Fatalf("phase %d, reason %q; want %d, %q", l.phase, l.reason, c.want, c.reason)
			}
			if stopped := l.state == model.StateStopped; stopped != (c.reason != "") {
				t.Fatalf("state is %s", l.state)
			}
		})
	}
}

// A target that refuses a whole batch for one of its records: the lane comes again with the records one by one, and stops at
// the one that is meant. What an operator leaves out is that record alone.
func TestLane_RefusedBatchIsSentRecordByRecord(t *testing.T) {
	t.Parallel()
	for _, refused := range []error{kerr.InvalidTimestamp, kerr.InvalidRecord} {
		_, l, s := newOpenLane(t)
		feed(t, l, 100, 3, 2)
		l.settle(l.take(s), -1, refused)
		if l.phase != phaseOpening {
			t.Fatalf("%v: the lane is %s %s", refused, l.state, l.reason)
		}
		l.begin(offsetsync.Opening{N: 2, Term: testTerm, Origin: l.landing.cursor})
		feed(t, l, 100, 3, 2)
		l.settle(l.take(s), 10, nil)
		l.settle(l.take(s), -1, refused)
		if l.state != model.StateStopped || l.landing.cursor.Src != 101 || l.landing.cursor.Dst != 11 {
			t.Fatalf("%v: the lane is %s %s at %+v, want it stopped at the second record, 101", refused, l.state, l.reason, l.landing.cursor)
		}
	}
}

// After repeated UNKNOWN_SERVER_ERRORs for one batch, the lane decodes it and sends its records singly, so that a corrupt
// batch is not retried for ever.
//
//lockstep:race
func TestLane_ServerErrorsOfOneBatchAreLookedInto(t *testing.T) {
	t.Parallel()
	_, l, s := newOpenLane(t)
	feed(t, l, 100, 3)
	for try := range corruptTries {
		o := l.take(s)
		if o == nil {
			t.Fatalf("try %d: nothing to send, the lane is %s %s", try, l.state, l.reason)
		}
		l.settle(o, -1, kerr.UnknownServerError)
		if (l.phase == phaseOpening) != (try == corruptTries-1) {
			t.Fatalf("try %d: phase %d", try, l.phase)
		}
		if l.phase != phaseOpening { // what a repair ends with that finds nothing of the batch in the log
			l.mu.Lock()
			l.phase = phaseCopying
			l.mu.Unlock()
		}
	}
	l.begin(offsetsync.Opening{N: 2, Term: testTerm, Origin: l.landing.cursor})
	feed(t, l, 100, 3)
	if o := l.take(s); o == nil || o.n != 1 || o.srcFrom != 100 || o.srcTo != 101 {
		t.Fatalf("the next batch is %+v, want the record at 100 alone", o)
	}
}

// Of a batch that has to be decoded, everything before a record that the target would refuse is sent.
//
//lockstep:race
func TestLane_GoodRecordsBeforeABadOneAreSent(t *testing.T) {
	t.Parallel()
	_, l, s := newOpenLane(t)
	l.limits.Compacted = true
	l.prepare.singlyTo = 1 // of an earlier batch
	feed(t, l, 100, 2)
	o := l.take(s)
	if o == nil || o.n != 2 {
		t.Fatalf("a batch that may pass is not decoded: %+v", o)
	}
	_, l, s = newOpenLane(t)
	l.limits.BeforeMS = 1000
	feedAged(t, l, time.Minute, 100, 2)
	if l.state != model.StateStopped || l.reason != model.ReasonTimestampRefused || l.take(s) != nil || !strings.Contains(l.detail, "offset 100") {
		t.Fatalf("the lane is %s %s: %s", l.state, l.reason, l.detail)
	}
}

// A lane that stopped for what its source's log lacks asks for nothing any more: its fetcher polls at leisure.
func TestLane_StoppedAtAGapKeepsNoFetcherBusy(t *testing.T) {
	t.Parallel()
	_, l, _ := newOpenLane(t)
	l.mu.Lock()
	l.fetch.checkingOffset = true
	l.mu.Unlock()
	if _, _, _, hold := l.nextFetch(); !hold {
		t.Fatal("a lane that is being looked into is wanted soon")
	}
	l.stop(model.ReasonGap, "deleted before it was read")
	if _, _, ok, hold := l.nextFetch(); ok || hold {
		t.Fatalf("a stopped lane: ok %v, hold %v", ok, hold)
	}
}

// A group of lanes at a broker that hangs comes back late: a lane that another group has opened meanwhile is in no trouble.
func TestLater_LeavesAnOpenLaneAlone(t *testing.T) {
	t.Parallel()
	m, l, _ := newOpenLane(t)
	l.noteFetchResponse(0, 100, 100, m.now()) // the source is reachable
	m.opener.retryLater(l, model.ReasonSuperseded, "another start of the lane was stored first")
	if !l.fault.since.IsZero() {
		t.Fatalf("an open lane shows %+v", l.fault.cause)
	}
}

func TestLane_UnknownOutcomeOfOldRecordsNeedsANewTerm(t *testing.T) {
	t.Parallel()
	m, l, s := newOpenLane(t)
	m.senders.producerExpiry = time.Hour
	feed(t, l, 100, 1, 1)
	o := l.take(s)
	o.maxTS = m.now().Add(-2 * time.Hour).UnixMilli()
	l.settle(o, 10, nil)
	l.settle(l.take(s), -1, errors.New("connection cut"))
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.phase != phaseOpening {
		t.Fatalf("phase %d: the broker may have forgotten the sequence, so the batch must not be sent again", l.phase)
	}
}

func TestLane_RefusalStopsOnlyBehindWhatWasGood(t *testing.T) {
	t.Parallel()
	_, l, s := newOpenLane(t)
	feed(t, l, 100, 2)
	l.mu.Lock()
	l.prepare.refusal = &refusal{reason: model.ReasonTooLarge, detail: "record 102"}
	l.mu.Unlock()
	if l.state == model.StateStopped {
		t.Fatal("stopped before the good batch was sent")
	}
	l.settle(l.take(s), 10, nil)
	if l.state != model.StateStopped || l.reason != model.ReasonTooLarge || l.landing.cursor.Src != 102 {
		t.Fatalf("state %s, reason %s, cursor %+v", l.state, l.reason, l.landing.cursor)
	}
}

func TestLane_OneSenderAtATime(t *testing.T) {
	t.Parallel()
	m, l, a := newOpenLane(t)
	b := &sender{pool: m.senders}
	feed(t, l, 100, 1, 1, 1)
	l.settle(l.take(a), 10, nil)
	o := l.take(a)
	if got := l.take(b); got != nil {
		t.Fatal("a batch went through another sender while one was unanswered")
	}
	l.settle(o, 11, nil)
	if got := l.take(b); got == nil {
		t.Fatal("the new leader's sender got nothing")
	}
}

func TestLane_SourceFaultEndsWithTheNextGoodAnswer(t *testing.T) {
	t.Parallel()
	m, l, _ := newOpenLane(t)
	start := m.now()
	now := start
	m.now = func() time.Time { return now }
	l.noteSourceFault(model.ReasonNetwork, "connection cut")
	now = start.Add(retryingAfter)
	l.checkOverdue(now)
	if l.state != model.StateRetrying || l.reason != model.ReasonNetwork {
		t.Fatalf("state %s, reason %s after a fault of %v", l.state, l.reason, retryingAfter)
	}
	l.noteFetchResponse(0, 100, 100, now)
	if l.state != model.StateCopying {
		t.Fatalf("state %s although the source answers again", l.state)
	}
	l.noteFault(model.ReasonLeaderUnavailable, "no leader on the target")
	l.noteSourceFault(model.ReasonNetwork, "connection cut")
	l.noteFetchResponse(0, 100, 100, now)
	if l.fault.since.IsZero() {
		t.Fatal("an answer of the source ended a fault of the target")
	}
}

func TestLeaders_UnknownLaneHasNone(t *testing.T) {
	t.Parallel()
	m := newTestManager(t)
	if _, ok := m.dstLeaders.Lookup(kafka.Part{Topic: "none"}); ok {
		t.Fatal("found a leader of an unknown partition")
	}
}
