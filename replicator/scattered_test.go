package replicator

import (
	"slices"
	"testing"
	"time"

	"lockstep/replicator/batch"
)

//lockstep:race
func TestPrepareSmall(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		codec  int8
		from   int64
		counts []int
		limit  int32
		sent   []int64 // the records of each batch; nil if the chunk is left for the workers
	}{
		"small batches become one": {batch.CodecNone, 101, ones(3), 1 << 20, []int64{3}},
		"in lz4 too":               {batch.CodecLZ4, 101, ones(3), 1 << 20, []int64{3}},
		"zstd is not worth it":     {batch.CodecZstd, 101, ones(3), 1 << 20, []int64{1, 1, 1}},
		"merging is off":           {batch.CodecNone, 101, ones(3), 0, []int64{1, 1, 1}},
		"merging is limited":       {batch.CodecNone, 101, ones(3), 150, []int64{2, 1}},
		"after a jump":             {batch.CodecNone, 105, ones(2), 1 << 20, []int64{2}},
		"a large chunk":            {batch.CodecNone, 101, []int{recordsFor(64 << 10)}, 1 << 20, nil},
	} {
		m, l, s := provenLane(t)
		m.opt.MergeLimit = func(string) MergeLimit { return MergeLimit{Bytes: c.limit} }
		clear(m.senders.unrouted)
		fetchInto(t, l, c.codec, 0, c.from, c.counts...)
		rest := l.m.preparers.prepareSmall([]*lane{l})
		_, woken := m.senders.unrouted[l]
		var sent []int64
		for _, o := range sendAll(l, s) {
			sent = append(sent, o.n)
		}
		if left := c.sent == nil; !slices.Equal(sent, c.sent) || (len(rest) > 0) != left || woken == left || (m.budget.Used() > 0) != left {
			t.Errorf("%s: sent %v, want %v; %d lanes are left, the sender was woken: %t, %d bytes are held", name, sent, c.sent, len(rest), woken, m.budget.Used())
		}
	}
}

func TestPrepareSmall_BatchesThatWaitForThePlan(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		earlier int64 // the offset of a batch that an earlier poll brought; 0 for none
		early   int   // the batches that are sent before the plan is stored
		late    []int64
	}{
		"are merged, and still wait":            {0, 0, []int64{2}},
		"do not hold back one that is ready":    {101, 1, []int64{1, 1}},
		"nor one that needs only an older jump": {103, 0, []int64{1, 1, 1}},
	} {
		_, l, s := provenLane(t)
		if c.earlier > 0 {
			feed(t, l, c.earlier, 1)
		}
		fetchInto(t, l, batch.CodecNone, 0, 105, ones(2)...)
		l.prepare.chunks[0].at = l.m.now().Add(time.Millisecond)
		l.m.preparers.prepareSmall([]*lane{l})
		early := takeAll(l, s)
		l.planStored(l.takePlan())
		var late []int64
		for _, o := range takeAll(l, s) {
			late = append(late, o.n)
		}
		if len(early) != c.early || !slices.Equal(late, c.late) {
			t.Errorf("%s: %d batches were sent before the plan and %v after it, want %d and %v", name, len(early), late, c.early, c.late)
		}
	}
}
