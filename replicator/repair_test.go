package replicator

import (
	"errors"
	"testing"

	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator/batch"
)

func TestLane_RepairSendsTheSameBytesAgain(t *testing.T) {
	t.Parallel()
	_, l, s := newOpenLane(t)
	feed(t, l, 100, 1, 1, 1, 1)
	l.settle(l.take(s), 10, nil)
	sent := takeAll(l, s)
	if len(sent) != 3 {
		t.Fatalf("sent %d, want 3", len(sent))
	}
	before := make([]string, len(sent))
	for i, o := range sent {
		before[i] = string(o.raw)
	}
	for _, o := range sent {
		l.settle(o, -1, errors.New("connection cut"))
	}
	// The first of the three did land.
	h, err := batch.Parse(sent[0].raw)
	if err != nil {
		t.Fatal(err)
	}
	h.BaseOffset = 11
	if err := l.settleByHeader(h, testTerm); err != nil {
		t.Fatal(err)
	}
	l.m.opener.endRepair(l, nil)
	again := takeAll(l, s)
	if len(again) != 1 || string(again[0].raw) != before[1] {
		t.Fatalf("after the repair %d batches went out, want the second one alone", len(again))
	}
	l.settle(again[0], 12, nil)
	if again = takeAll(l, s); len(again) != 1 || string(again[0].raw) != before[2] {
		t.Fatalf("the third batch was not sent again unchanged")
	}
}

//lockstep:race
func TestLane_RepairMeetsWhatItNeverSent(t *testing.T) {
	t.Parallel()
	_, l, s := newOpenLane(t)
	feed(t, l, 100, 2)
	o := l.take(s)
	l.settle(o, -1, errors.New("connection cut"))
	h, err := batch.Parse(o.raw)
	if err != nil {
		t.Fatal(err)
	}
	h.BaseOffset, h.Count, h.LastOffsetDelta = 10, 1, 0
	err = l.settleByHeader(h, testTerm)
	if !errors.Is(err, errUnexpectedBatch) {
		t.Fatalf("mend: %v", err)
	}
	l.m.opener.endRepair(l, err)
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.phase != phaseOpening || l.opening.termAbove != testTerm.N {
		t.Fatalf("entering %v above term %d, want a new term", l.phase == phaseOpening, l.opening.termAbove)
	}
}

// A slow repair must not acknowledge a batch of a later opening, whose sequence numbers restart and so can match.
//
//lockstep:race
func TestLane_RepairOfAnEarlierOpeningSettlesNothing(t *testing.T) {
	t.Parallel()
	_, l, s := newOpenLane(t)
	feed(t, l, 100, 2)
	o := l.take(s)
	h, err := batch.Parse(o.raw)
	if err != nil {
		t.Fatal(err)
	}
	h.BaseOffset = 10
	l.settle(o, -1, errors.New("connection cut"))
	term := l.expectedTail().term
	l.stop(model.ReasonRefused, "by an order")
	next := testTerm
	next.N, next.Epoch = next.N+1, next.Epoch+1
	l.mu.Lock()
	l.startLocked()
	l.mu.Unlock()
	l.begin(offsetsync.Opening{N: 2, Term: next, Origin: model.Cursor{Src: 102, Dst: 13, SrcEpoch: -1}})
	feed(t, l, 102, 2)
	l.m.opener.endRepair(l, l.settleByHeader(h, term))
	if o = l.take(s); o == nil || o.srcFrom != 102 || l.landing.cursor.Src != 102 {
		t.Fatalf("the cursor is %+v and %+v is sent next: records of the new opening were never sent", l.landing.cursor, o)
	}
}

// While a process was frozen, the target compacted batches whose responses it never read. That is no disagreement.
//
//lockstep:race
func TestLane_RepairMeetsItsOwnBatchesCompacted(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		batch   int
		base    int64
		want    error
		dstNext int64
	}{
		"the first has lost records":          {0, 11, nil, 14},
		"the first is gone":                   {1, 14, errCompacted, 11},
		"the first is missing without a hole": {1, 11, errUnexpectedBatch, 11},
		"it was settled before":               {0, 8, nil, 11},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, l, s := newOpenLane(t)
			withoutMerging(l)
			feed(t, l, 100, 1, 3, 3)
			l.settle(l.take(s), 10, nil)
			sent := takeAll(l, s)
			h, err := batch.Parse(sent[c.batch].raw)
			if err != nil {
				t.Fatal(err)
			}
			for _, o := range sent {
				l.settle(o, -1, errors.New("connection cut"))
			}
			h.BaseOffset, h.Count = c.base, 1
			if err := l.settleByHeader(h, testTerm); !errors.Is(err, c.want) || l.landing.cursor.Dst != c.dstNext {
				t.Errorf("mend: %v, and the cursor is %+v; want %v and target offset %d", err, l.landing.cursor, c.want, c.dstNext)
			}
		})
	}
}
