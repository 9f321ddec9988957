package archive

import (
	"context"
	"fmt"
	"math"
	"slices"
	"sync"

	"lockstep/replicator/batch"
)

var codecs = sync.OnceValues(func() (*batch.Codecs, error) { return batch.NewCodecs(batch.MaxDecompressed) })

// OffsetAt returns the first record of a run, from an offset on, whose timestamp is at least the given one. Without such a record
// it returns the run's next offset and -1.
func (r *Reader) OffsetAt(ctx context.Context, run RunID, from, timestamp int64) (offset, recordTime int64, _ error) {
	first, err := search(0, len(r.states), func(i int) (bool, error) {
		c, err := r.cursorAfter(ctx, i, run)
		return c.maxTime >= timestamp, err
	})
	var before cursor
	if err == nil && first > 0 {
		before, err = r.cursorAfter(ctx, first-1, run)
	}
	read, end := &Read{Run: run, Offset: max(from, before.next), Err: err}, r.state.Runs[run].Next
	for read.Err == nil && read.Offset < end {
		s, pieces := r.locate(ctx, []*Read{read}, math.MaxInt64)
		for i, p := range pieces {
			if p.size > 0 && p.maxTime >= timestamp {
				r.fill(ctx, s, pieces[i:i+1])
				if record, ok, err := pieces[i].firstAt(read.Offset, timestamp); ok || err != nil {
					return record.Offset, record.Timestamp, err
				}
			}
			read.Offset = p.to
		}
	}
	return end, -1, read.Err
}

func (p piece) firstAt(from, timestamp int64) (_ batch.Record, ok bool, _ error) {
	decoder, err := codecs()
	if err != nil {
		return batch.Record{}, false, err
	}
	for h, b := range batch.Split(p.batches) {
		if h.MaxTimestamp < timestamp || h.Next() <= from {
			continue
		}
		records, err := decoder.AppendRecords(nil, b, from)
		if err != nil {
			return batch.Record{}, false, fmt.Errorf("the batch at offset %d: %w", h.BaseOffset, err)
		}
		if i := slices.IndexFunc(records, func(r batch.Record) bool { return r.Timestamp >= timestamp }); i >= 0 {
			return records[i], true, nil
		}
	}
	return batch.Record{}, false, p.err
}

// FirstTimes returns for each run a timestamp that is not above that of its first batch from an offset on. A run without such a
// batch is absent. Unusable commits are passed over.
func (r *Reader) FirstTimes(ctx context.Context, offsets map[RunID]int64) (map[RunID]int64, error) {
	out := make(map[RunID]int64)
	var reads []*Read
	for run, offset := range offsets {
		reads = append(reads, &Read{Run: run, Offset: offset})
	}
	for len(reads) > 0 {
		reads = slices.DeleteFunc(reads, func(read *Read) bool {
			_, done := out[read.Run]
			return done || read.Offset >= r.state.Runs[read.Run].Next
		})
		_, pieces := r.locate(ctx, reads, math.MaxInt64)
		for _, p := range pieces {
			p.read.Offset = p.to
			if p.size > 0 {
				out[p.read.Run] = p.minTime
			}
		}
		for _, read := range reads {
			if Unusable(read.Err) && read.Intact > read.Offset {
				read.Offset = read.Intact
			} else if Permanent(read.Err) {
				out[read.Run] = 0
			} else if read.Err != nil {
				return nil, read.Err
			}
		}
	}
	return out, nil
}
