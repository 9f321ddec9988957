package replicator

import (
	"slices"
	"testing"

	"lockstep/replicator/batch"
)

func TestPrepareSmall(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		codec  int8
		from   int64
		counts []int
		limit  int32
		sent   []int64 // the records of each batch; nil if the chunk is left for the workers
	}{
		"small batches become one":  {batch.CodecNone, 101, ones(3), 1 << 20, []int64{3}},
		"in lz4 too":                {batch.CodecLZ4, 101, ones(3), 1 << 20, []int64{3}},
		"zstd is not worth it":      {batch.CodecZstd, 101, ones(3), 1 << 20, []int64{1, 1, 1}},
		"merging is off":            {batch.CodecNone, 101, ones(3), 0, []int64{1, 1, 1}},
		"merging is limited":        {batch.CodecNone, 101, ones(3), 150, []int64{2, 1}},
		"a jump waits for the plan": {batch.CodecNone, 105, ones(2), 1 << 20, []int64{1, 1}},
		"a large chunk":             {batch.CodecNone, 101, []int{recordsFor(64 << 10)}, 1 << 20, nil},
	} {
		m, l, s := provenLane(t)
		m.opt.MergeLimit = func(string) MergeLimit { return MergeLimit{Bytes: c.limit} }
		clear(m.senders.unrouted)
		fetchInto(t, l, c.codec, 0, c.from, c.counts...)
		rest := prepareSmall([]*lane{l})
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
