package failback

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"time"

	"lockstep/internal/kafka"
	"lockstep/internal/pause"
	"lockstep/replicator/batch"
)

const (
	// readBytes is how much one read of records brings.
	readBytes = 1 << 20
	// A read waits so often, and so long each time, for an open transaction to end.
	transactionWaits = 30
	transactionWait  = 500 * time.Millisecond
)

// records yields the records of a log from offset from up to, but not including, offset to, as a consumer sees them: with
// committed, none of aborted transactions. Their bytes stay valid. It ends after an error, which it yields last. Without one it
// has reached offset to.
func records(ctx context.Context, c *kafka.Cluster, codecs *batch.Codecs, p kafka.Part, from, to int64, committed bool) iter.Seq2[batch.Record, error] {
	return func(yield func(batch.Record, error) bool) {
		for size, waits := int32(readBytes), 0; from < to; {
			got, err := c.ReadAt(ctx, p, from, size, committed)
			if err != nil {
				yield(batch.Record{}, err)
				return
			}
			aborted, next := batch.NewAborted(got.AbortedTransactions), from
			var fault error
			for h, b := range batch.SplitErr(got.RecordBatches, &fault) {
				keep := aborted.Keep(h, b)
				if h.Next() <= from {
					continue
				}
				if next = h.Next(); !keep || h.Control() {
					continue
				}
				if !each(codecs, b, from, to, yield) {
					return
				}
			}
			switch {
			case fault != nil && !errors.Is(fault, batch.ErrCut):
				yield(batch.Record{}, fmt.Errorf("read %s at %d: %w", p, next, fault))
				return
			case next > from:
				from = next
			case len(got.RecordBatches) > 0:
				size = min(size*2, 1<<29) // one batch larger than the read
			case got.HighWatermark < to:
				yield(batch.Record{}, fmt.Errorf("read %s up to offset %d: the log on cluster %s ends at offset %d", p, to, c.Name(), got.HighWatermark))
				return
			case !committed || got.LastStableOffset < 0 || got.LastStableOffset >= to:
				return // compaction removed the rest: see [kafka.Cluster.ReadAt]
			case waits < transactionWaits && pause.For(ctx, transactionWait):
				waits++
			default:
				yield(batch.Record{}, fmt.Errorf("read %s up to offset %d: a transaction is open at offset %d on cluster %s; try again when it has ended",
					p, to, got.LastStableOffset, c.Name()))
				return
			}
		}
	}
}

// each yields a batch's records in [from, to), and returns false when nobody wants more.
func each(codecs *batch.Codecs, b []byte, from, to int64, yield func(batch.Record, error) bool) bool {
	rs, err := codecs.AppendRecords(nil, b, from)
	if err != nil {
		yield(batch.Record{}, err)
		return false
	}
	for _, r := range rs {
		if r.Offset >= to || !yield(r, nil) {
			return false
		}
	}
	return true
}
