package replicator

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator/batch"
)

// provenLane is an open lane whose first batch was acknowledged. Its next source offset is 101.
func provenLane(t *testing.T) (*Manager, *lane, *sender) {
	t.Helper()
	m, l, s := newOpenLane(t)
	m.budget.SetLimit(1 << 30)
	feed(t, l, 100, 1)
	l.settle(l.take(s), 10, nil)
	return m, l, s
}

func ones(n int) []int { return slices.Repeat([]int{1}, n) }

// recordsFor is how many records of feed make a batch of about so many bytes.
func recordsFor(size int) int { return size / 9 }

// sendAll sends and acknowledges everything that the lane has, and returns the batches without their bytes.
func sendAll(l *lane, s *sender) (sent []*outgoing) {
	l.planStored(l.takePlan())
	for o := takeMerged(l, s); o != nil; o = takeMerged(l, s) {
		l.settle(o, l.landing.cursor.Dst, nil)
		sent = append(sent, o)
	}
	return sent
}

func TestMerge_NothingWithoutABacklog(t *testing.T) {
	t.Parallel()
	m, l, s := provenLane(t)
	m.mergers.codecs = nil // any decoding panics
	feed(t, l, 101, ones(maxInFlight)...)
	if sent := takeAll(l, s); len(sent) != maxInFlight || len(l.send.merges) > 0 {
		t.Fatalf("sent %d batches at once with %d merges waiting, want all %d as they came", len(sent), len(l.send.merges), maxInFlight)
	}
}

func TestMerge_WhatArrivesWhileTheWindowIsFull(t *testing.T) {
	t.Parallel()
	m, l, s := provenLane(t)
	feed(t, l, 101, ones(maxInFlight)...)
	inflight := takeAll(l, s)
	for i := range int64(140) { // a fetch response each
		feed(t, l, 106+i, 1)
	}
	if len(l.send.merges) > 0 {
		t.Fatal("a merge started while more could still join it")
	}
	l.settle(inflight[0], 11, nil)
	o := takeMerged(l, s)
	if h, err := batch.Parse(o.raw); err != nil || h.Count != 140 || h.BaseSeq != 6 || h.PID != testTerm.PID || h.Epoch != testTerm.Epoch {
		t.Fatalf("the next batch is %+v, %v; want the 140 records from sequence 6 on", h, err)
	}
	for _, o := range append(inflight[1:], o) {
		l.settle(o, l.landing.cursor.Dst, nil)
	}
	if want := (model.Cursor{Src: 246, Dst: 156, Count: 146, SrcEpoch: -1}); l.landing.cursor != want || l.load.buffered != 0 || m.load.Held.Load() != 0 || m.budget.Used() != 0 {
		t.Fatalf("cursor %+v, want %+v; the lane holds %d bytes, the link %d, the budget %d", l.landing.cursor, want, l.load.buffered, m.load.Held.Load(), m.budget.Used())
	}
}

// Every transaction leaves a hole for its marker. All of them go into one plan write and one batch.
//
//lockstep:race
func TestMerge_AcrossHolesAfterOnePlanWrite(t *testing.T) {
	t.Parallel()
	_, l, s := provenLane(t)
	for i := range int64(50) {
		feed(t, l, 102+i*21, 20)
	}
	if o := takeMerged(l, s); o != nil {
		t.Fatalf("%d records were sent before their plan was durable", o.n)
	}
	plan := l.takePlan()
	l.planStored(plan)
	feed(t, l, 2000, 20) // its jump is not durable: it must hold up nothing
	o := takeMerged(l, s)
	if len(plan.jumps) != 50 || o == nil || o.n != 1000 || o.srcFrom != 102 || o.srcTo != 102+50*21-1 {
		t.Fatalf("%d jumps were written and %+v is sent, want 50 and one batch of 1000 records", len(plan.jumps), o)
	}
	if o := takeMerged(l, s); o != nil {
		t.Fatal("the last batch was sent before its plan was durable")
	}
}

func TestMerge_WhatIsSmallDependsOnTheRoundTrip(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		size      int
		roundTrip time.Duration
		busy      int64
		losing    bool
		throttled int32 // milliseconds
		merged    bool
	}{
		"8 KB near":                        {size: 8 << 10, merged: true},
		"50 KB near":                       {size: 50 << 10},
		"50 KB near, and falling behind":   {size: 50 << 10, losing: true, merged: true},
		"50 KB near, behind under a quota": {size: 50 << 10, losing: true, throttled: 500},
		"50 KB far":                        {size: 50 << 10, roundTrip: 70 * time.Millisecond, merged: true},
		"50 KB far, under a quota":         {size: 50 << 10, roundTrip: 70 * time.Millisecond, throttled: 500},
		"8 KB far, under a quota":          {size: 8 << 10, roundTrip: 70 * time.Millisecond, throttled: 500, merged: true},
		"50 KB far, among many busy lanes": {size: 50 << 10, roundTrip: 70 * time.Millisecond, busy: 100},
		"600 KB far":                       {size: 600 << 10, roundTrip: 70 * time.Millisecond},
	} {
		m, l, s := provenLane(t)
		m.load.Target.SetRoundTrip(c.roundTrip)
		m.load.Busy.Add(c.busy)
		l.load.fallingBehind, l.send.via = c.losing, s
		m.noteThrottle(sideTarget, &s.throttle, c.throttled)
		feed(t, l, 101, slices.Repeat([]int{recordsFor(c.size)}, 8)...)
		if first := sendAll(l, s)[0]; (first.form == formMerge) != c.merged {
			t.Errorf("%s: the first batch has the form %s", name, first.form)
		}
	}
}

func TestMerge_StaysWithinWhatTheTargetAccepts(t *testing.T) {
	t.Parallel()
	_, l, s := provenLane(t)
	l.limits.MaxBytes = 2000
	feed(t, l, 101, slices.Repeat([]int{10}, 200)...)
	if len(l.send.merges) < 10 {
		t.Fatalf("%d merges wait for a worker: the cores cannot work side by side", len(l.send.merges))
	}
	var jobs []mergeJob
	for job, ok := l.m.mergers.takeMerge(l); ok; job, ok = l.m.mergers.takeMerge(l) {
		jobs = append(jobs, job)
	}
	for _, job := range slices.Backward(jobs) { // workers finish in any order
		l.m.mergers.finishMerge(l, job, l.m.mergers.join(l.id, job))
	}
	next := int64(1)
	for o := takeMerged(l, s); o != nil; o = takeMerged(l, s) {
		if h, err := batch.Parse(o.raw); err != nil || len(o.raw) > 2000 || int64(h.BaseSeq) != next || int64(h.Count) != o.n {
			t.Fatalf("a batch of %d bytes with header %+v, %v; want sequence %d", len(o.raw), h, err, next)
		}
		next += o.n
		l.settle(o, l.landing.cursor.Dst, nil)
	}
	if l.landing.cursor.Src != 2101 || l.landing.forms[formMerge] > 20 {
		t.Fatalf("copied up to %d in %d merged batches", l.landing.cursor.Src, l.landing.forms[formMerge])
	}
}

func TestMerge_SentBatchesAreSentAgainByteForByte(t *testing.T) {
	t.Parallel()
	_, l, s := provenLane(t)
	feed(t, l, 101, 1, 1, 1)
	sent := takeAll(l, s)
	feed(t, l, 104, ones(20)...)
	sent = append(sent, takeMerged(l, s))
	var before [][]byte
	for _, o := range sent {
		before = append(before, bytes.Clone(o.raw))
		l.settle(o, -1, errors.New("connection cut"))
	}
	feed(t, l, 124, ones(20)...) // a backlog, which the four would fit into
	l.m.opener.endRepair(l, nil)
	for i, want := range before {
		o := takeMerged(l, s)
		if o == nil || !bytes.Equal(o.raw, want) {
			t.Fatalf("batch %d was not sent again as it was: %+v", i, o)
		}
		l.settle(o, l.landing.cursor.Dst, nil)
	}
}

// Encoding again would give damaged records a good checksum.
func TestMerge_DamagedBatchGoesAloneAndStaysDamaged(t *testing.T) {
	t.Parallel()
	_, l, s := provenLane(t)
	feed(t, l, 101, ones(9)...)
	damaged := l.send.queue[4].raw
	damaged[len(damaged)-2] ^= 1
	l.settle(takeMerged(l, s), 11, nil)
	o := takeMerged(l, s)
	h, err := batch.Parse(o.raw)
	if err != nil || l.landing.cursor.Src != 105 || o.srcFrom != 105 || o.srcTo != 106 || batch.VerifyCRC(h, o.raw) == nil {
		t.Fatalf("after the cursor %d comes %+v, %v; want the damaged batch at 105 alone", l.landing.cursor.Src, o, err)
	}
}

//lockstep:race
func TestMerge_ResultForDroppedBuffersIsVoid(t *testing.T) {
	t.Parallel()
	m, l, s := provenLane(t)
	feed(t, l, 101, ones(9)...)
	l.take(s)
	job, ok := l.m.mergers.takeMerge(l)
	if !ok {
		t.Fatal("no merge waits")
	}
	l.begin(offsetsync.Opening{N: 2, Term: testTerm, Origin: l.landing.cursor})
	l.m.mergers.finishMerge(l, job, l.m.mergers.join(l.id, job))
	if len(l.send.queue) > 0 || l.load.buffered != 0 || m.budget.Used() != 0 {
		t.Fatalf("%d batches wait; the lane holds %d bytes, the budget %d", len(l.send.queue), l.load.buffered, m.budget.Used())
	}
}

// A topic with its own compression.type applies max.message.bytes to what the broker made of a batch.
//
//lockstep:race
func TestMerge_RejectedForItsSizeShrinksOnlyMerges(t *testing.T) {
	t.Parallel()
	_, l, s := provenLane(t)
	l.limits.MaxBytes = 1 << 20
	feed(t, l, 101, ones(300)...)
	o := takeMerged(l, s)
	rejected := len(o.raw)
	l.settle(o, -1, kerr.MessageTooLarge)
	if l.phase != phaseOpening || l.opening.termAbove != testTerm.N || l.opening.rejectedSize != 0 {
		t.Fatalf("entering %v above term %d with outgrown %d; want a new term and the topic's limit kept", l.phase == phaseOpening, l.opening.termAbove, l.opening.rejectedSize)
	}
	l.begin(offsetsync.Opening{N: 2, Term: testTerm, Origin: l.landing.cursor})
	feed(t, l, 101, ones(300)...)
	if o := takeMerged(l, s); o.n < 2 || len(o.raw) > rejected/2 {
		t.Fatalf("after %d bytes were rejected, %d records are sent in %d", rejected, o.n, len(o.raw))
	}
}

func TestMerge_NotWhatMustGoRecordByRecord(t *testing.T) {
	t.Parallel()
	_, l, s := provenLane(t)
	l.prepare.singlyTo = 111
	feed(t, l, 101, ones(20)...)
	if sent := sendAll(l, s); len(sent) != 11 || sent[9].n != 1 || sent[10].n != 10 {
		t.Fatalf("sent %d batches, want ten of one record and one of ten", len(sent))
	}
}

//lockstep:race
func TestMerge_TurnedOffWhileMergesWait(t *testing.T) {
	t.Parallel()
	m, l, s := provenLane(t)
	limit := MergeLimit{Bytes: 2000}
	m.opt.MergeLimit = func(string) MergeLimit { return limit }
	if feed(t, l, 101, ones(200)...); len(l.send.merges) == 0 {
		t.Fatal("no merge waits")
	}
	limit = MergeLimit{Cause: "share group jobs", Remedy: "name it"}
	l.send.via = s
	l.m.mergers.mergeNext(l)
	if b := l.m.sendBottleneckLocked(l, m.now()); !strings.Contains(b.Detail, "merging is off because of share group jobs") || !strings.Contains(b.Remedy, "name it") {
		t.Errorf("the bottleneck is %+v", b)
	}
	if sent := sendAll(l, s); len(sent) != 200 {
		t.Fatalf("200 batches were sent as %d", len(sent))
	}
}

func TestMerge_LargestSizes(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ link, source, size, zstd int32 }{
		{link: 1 << 20, size: 1 << 20, zstd: 1 << 20},
		{link: 4 << 20, source: 1 << 20, size: 1 << 20, zstd: 4 << 20},
		{link: 4 << 20, source: 5000, size: 5000, zstd: 5000},
	} {
		m, l, s := provenLane(t)
		m.opt.MergeLimit = func(string) MergeLimit { return MergeLimit{Bytes: c.link} }
		l.limits.SourceMaxBytes = c.source
		l.setLimits(batch.Limits{MaxBytes: 2 << 20}) // as after a reread of the target's
		feed(t, l, 101, ones(9)...)
		l.take(s)
		if job, _ := l.m.mergers.takeMerge(l); job.limits.MaxBytes != c.size || job.limits.ZstdBytes != c.zstd {
			t.Errorf("%+v: a merge has the limits %+v", c, job.limits)
		}
	}
}
