// Package logscan reads a range of one partition, as batches or as records, and defines which records a mirror should
// have and when they are equal. The copy path and the archive have fetchers of their own.
package logscan

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"math"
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

// ErrShort says that a log ends before the offset that a read has to reach.
var ErrShort = errors.New("the log is shorter than expected")

// Cluster is the part of [kafka.Cluster] that a scan needs.
type Cluster interface {
	Name() string
	ReadAt(ctx context.Context, p kafka.Part, off int64, maxBytes int32, committed bool) (kmsg.FetchResponseTopicPartition, error)
}

// Isolation selects the batches of a scan.
type Isolation int

// The isolation levels.
const (
	// Committed is what a read_committed consumer sees. A transaction that stays open within the range is an error.
	Committed Isolation = iota
	// Uncommitted is what a read_uncommitted consumer sees.
	Uncommitted
	// FlagAborted is Uncommitted with Aborted set, which brokers report only below the last stable offset.
	FlagAborted
	// WithMarkers is Uncommitted with the transaction markers, which no other level selects. They cannot be read as records.
	WithMarkers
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

	FetchBytes   int32         // the size of each fetch, unless a batch needs more; if 0, fetches grow
	FetchTimeout time.Duration // bounds each fetch; if 0, only the cluster does
	Fetched      *int64        // if set, the bytes of each response are added to it
}

// committed reports whether fetches stop at the last stable offset.
func (l Log) committed() bool { return l.Isolation == Committed || l.Isolation == FlagAborted }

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
	LogAppend bool  // the broker set the timestamp
	PID       int64 // the producer id
}

// Batches yields the batches that hold offsets of [from, to); the first and the last may hold others too. An error is yielded
// last. Without one, the scan has reached offset to.
func (l Log) Batches(ctx context.Context, from, to int64) iter.Seq2[Batch, error] {
	return func(yield func(Batch, error) bool) {
		committed, waits := l.committed(), 0
		for size := cmp.Or(l.FetchBytes, firstFetch); from < to; {
			got, err := l.fetch(ctx, from, size, committed)
			if err != nil {
				yield(Batch{}, err)
				return
			}
			next, err := l.split(got, from, to, func(b Batch) error {
				if !yield(b, nil) {
					return errEnough
				}
				return nil
			})
			switch {
			case errors.Is(err, errEnough):
				return
			case err != nil && !errors.Is(err, batch.ErrCut):
				yield(Batch{}, fmt.Errorf("read %s at %d: %w", l.Part, next, err))
				return
			case next > from && l.FetchBytes > 0:
				from = next
			case next > from:
				from, size = next, min(size*2, largestFetch)
			case len(got.RecordBatches) > 0 && size < largestBatch:
				size *= 2 // one batch larger than the fetch
			case len(got.RecordBatches) > 0:
				yield(Batch{}, fmt.Errorf("read %s on cluster %s: no response has a complete batch that reaches offset %d", l.Part, l.Cluster.Name(), from))
				return
			case got.HighWatermark < to:
				yield(Batch{}, fmt.Errorf("read %s up to offset %d on cluster %s: %w: it ends at offset %d", l.Part, to, l.Cluster.Name(), ErrShort, got.HighWatermark))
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

// split calls fn for the selected batches of one response that hold offsets of [from, to), and returns the offset after the
// last batch that it has passed. If not even the first batch is complete, the error wraps [batch.ErrCut].
func (l Log) split(got kmsg.FetchResponseTopicPartition, from, to int64, fn func(Batch) error) (next int64, _ error) {
	aborted, next := batch.NewAborted(got.AbortedTransactions), from
	var fault error
	for h, raw := range batch.SplitErr(got.RecordBatches, &fault) {
		keep := l.Isolation == WithMarkers || aborted.Keep(h, raw)
		if h.Next() <= from {
			continue
		}
		if h.BaseOffset >= to && h.Count >= 0 { // an old compressed message has no count, and the offset of its last record
			return to, nil
		}
		var err error
		if next = h.Next(); l.Isolation == WithMarkers || !h.Control() && (keep || l.Isolation != Committed) {
			err = fn(Batch{h, raw, !keep})
		}
		if err != nil || next >= to {
			return next, err
		}
	}
	return next, fault
}

// Decode calls fn for the records of a response that the caller has fetched, from an offset on. It returns the offset after the
// last batch that it has passed or failed to decode.
func (l Log) Decode(got kmsg.FetchResponseTopicPartition, from int64, fn func(batch.Record)) (next int64, _ error) {
	return l.split(got, from, math.MaxInt64, func(b Batch) error {
		return l.Codecs.Decode(b.Raw, func(r batch.Record) error {
			if r.Offset >= from {
				fn(r)
			}
			return nil
		})
	})
}

// errEnough ends the reading of a response or a batch.
var errEnough = errors.New("no more records are wanted")

// Records yields the records at offsets [from, to), as Batches does.
func (l Log) Records(ctx context.Context, from, to int64) iter.Seq2[Record, error] {
	return func(yield func(Record, error) bool) {
		for b, err := range l.Batches(ctx, from, to) {
			if err == nil {
				err = l.Codecs.Decode(b.Raw, func(r batch.Record) error {
					if r.Offset >= to || r.Offset >= from && !yield(Record{r, b.Aborted, b.LogAppend(), b.PID}, nil) {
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
