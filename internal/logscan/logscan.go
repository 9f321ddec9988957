// Package logscan reads a range of one partition, as batches or as records, and compares records. Verification, adoption and
// failback use it; the copy path has its own fetcher.
package logscan

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/base/pause"
	"lockstep/internal/kafka"
	"lockstep/replicator/batch"
)

const (
	// Fetches grow from firstFetch to largestFetch, so that a short range costs little and a long one few round trips.
	firstFetch   = 256 << 10
	largestFetch = 4 << 20
	largestBatch = 1 << 29
	// A read of committed records waits so often, and so long each time, for an open transaction to end.
	transactionWaits = 30
	transactionWait  = 500 * time.Millisecond
)

// Cluster is the part of [kafka.Cluster] that a scan needs.
type Cluster interface {
	Name() string
	ReadAt(ctx context.Context, p kafka.Part, off int64, maxBytes int32, committed bool) (kmsg.FetchResponseTopicPartition, error)
}

// Isolation selects the batches of a scan. Transaction markers are never selected.
type Isolation int

// The isolation levels.
const (
	// Committed is what a read_committed consumer sees. A transaction that stays open within the range is an error.
	Committed Isolation = iota
	// Uncommitted is what a read_uncommitted consumer sees.
	Uncommitted
	// FlagAborted is Uncommitted with Aborted set, which brokers report only below the last stable offset.
	FlagAborted
)

// IsolationOf returns Committed or Uncommitted.
func IsolationOf(committed bool) Isolation {
	if committed {
		return Committed
	}
	return Uncommitted
}

// Log is one partition of one cluster.
type Log struct {
	Cluster   Cluster
	Part      kafka.Part
	Codecs    *batch.Codecs
	Isolation Isolation
}

// Batch is one batch as the log holds it. Its bytes stay valid, and keep their fetch response in memory.
type Batch struct {
	batch.Header
	Raw     []byte
	Aborted bool
}

// Record is one record, with what its batch says about it.
type Record struct {
	batch.Record
	Aborted   bool
	LogAppend bool // the broker set the timestamp
}

// Batches yields the batches that hold offsets of [from, to); the first and the last may hold others too. An error is yielded
// last. Without one, the scan has reached offset to.
func (l Log) Batches(ctx context.Context, from, to int64) iter.Seq2[Batch, error] {
	return func(yield func(Batch, error) bool) {
		committed, waits := l.Isolation != Uncommitted, 0
		for size := int32(firstFetch); from < to; {
			got, err := l.Cluster.ReadAt(ctx, l.Part, from, size, committed)
			if err != nil {
				yield(Batch{}, err)
				return
			}
			next, more := l.yieldResponse(got, from, to, yield)
			switch {
			case !more:
				return
			case next > from:
				from, size = next, min(size*2, largestFetch)
			case len(got.RecordBatches) > 0 && size < largestBatch:
				size *= 2 // one batch larger than the fetch
			case len(got.RecordBatches) > 0:
				yield(Batch{}, fmt.Errorf("read %s at %d: cluster %s returns no complete batch with that or a later offset", l.Part, from, l.Cluster.Name()))
				return
			case got.HighWatermark < to:
				yield(Batch{}, fmt.Errorf("read %s up to offset %d: the log on cluster %s ends at offset %d", l.Part, to, l.Cluster.Name(), got.HighWatermark))
				return
			case !committed || got.LastStableOffset < 0 || got.LastStableOffset >= to:
				return // compaction removed the rest: see [kafka.Cluster.ReadAt]
			case l.Isolation == FlagAborted:
				committed = false
			case waits < transactionWaits && pause.For(ctx, transactionWait):
				waits++
			default:
				yield(Batch{}, fmt.Errorf("read %s up to offset %d: a transaction is open at offset %d on cluster %s; try again when it has ended",
					l.Part, to, got.LastStableOffset, l.Cluster.Name()))
				return
			}
		}
	}
}

// yieldResponse yields the complete batches of one response, and returns the offset after them.
func (l Log) yieldResponse(got kmsg.FetchResponseTopicPartition, from, to int64, yield func(Batch, error) bool) (next int64, more bool) {
	aborted, next := batch.NewAborted(got.AbortedTransactions), from
	var fault error
	for h, raw := range batch.SplitErr(got.RecordBatches, &fault) {
		keep := aborted.Keep(h, raw)
		if h.Next() <= from {
			continue
		}
		if h.Magic == 2 && h.BaseOffset >= to { // an old compressed message has the offset of its last record
			return next, false
		}
		if next = h.Next(); h.Control() || !keep && l.Isolation == Committed {
			continue
		}
		if !yield(Batch{h, raw, !keep}, nil) || next >= to {
			return next, false
		}
	}
	if fault != nil && !errors.Is(fault, batch.ErrCut) {
		yield(Batch{}, fmt.Errorf("read %s at %d: %w", l.Part, next, fault))
		return next, false
	}
	return next, true
}

// errEnough ends the decoding of a batch.
var errEnough = errors.New("no more records are wanted")

// Records yields the records at offsets [from, to), as Batches does.
func (l Log) Records(ctx context.Context, from, to int64) iter.Seq2[Record, error] {
	return func(yield func(Record, error) bool) {
		for b, err := range l.Batches(ctx, from, to) {
			if err == nil {
				err = l.Codecs.Decode(b.Raw, func(r batch.Record) error {
					if r.Offset >= to || r.Offset >= from && !yield(Record{r, b.Aborted, b.LogAppend()}, nil) {
						return errEnough
					}
					return nil
				})
			}
			if err != nil {
				if !errors.Is(err, errEnough) {
					yield(Record{}, err)
				}
				return
			}
		}
	}
}
