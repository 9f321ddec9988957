package failback

import (
	"iter"

	"lockstep/replicator/batch"
)

// progress reports increments of a step's work: done offsets were read, and total more are to be read. It may be nil.
type progress func(done, total int64)

// expect announces offsets that the step will read.
func (p progress) expect(offsets int64) {
	if p != nil {
		p(0, max(0, offsets))
	}
}

// counting reports the offsets in [from, to) as their records are read. Offsets without a record count too, so that the sum
// reaches what expect announced.
func (p progress) counting(records iter.Seq2[batch.Record, error], from, to int64) iter.Seq2[batch.Record, error] {
	if p == nil {
		return records
	}
	return func(yield func(batch.Record, error) bool) {
		next := from
		for r, err := range records {
			if !yield(r, err) || err != nil {
				return
			}
			p(r.Offset+1-next, 0)
			next = r.Offset + 1
		}
		p(max(0, to-next), 0)
	}
}
