package logread

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/internal/kafka"
	"lockstep/replicator/batch"
)

const (
	// readTimeout bounds one fetch.
	readTimeout = 15 * time.Second
	// throttledFor bounds the retries of one fetch under a quota.
	throttledFor = 2 * time.Minute
	// headersFetch is how much one fetch of a range requests.
	headersFetch = 1 << 20
	// largestFetch is the limit to which a fetch grows for one large batch.
	largestFetch = 1 << 29
	// OneBatchFetch is how much is requested for a single offset. A larger batch is returned all the same.
	OneBatchFetch = 16 << 10
)

// errShort says that a log ends before the offset that a read has to reach.
var errShort = errors.New("the log is shorter than expected")

// Outside reports whether a read failed because its offset is before the log's start or after its end.
func Outside(err error) bool {
	return errors.Is(err, kerr.OffsetOutOfRange) || errors.Is(err, errShort)
}

// Headers yields the header of every batch from offset from up to, but not including, offset to, with control batches and
// uncommitted ones. An error is yielded last. A log that ends before to is an error.
func Headers(ctx context.Context, c Cluster, p kafka.Part, from, to int64) iter.Seq2[batch.Header, error] {
	return func(yield func(batch.Header, error) bool) {
		for h, b := range Batches(ctx, c, p, from, to) {
			if b.Err != nil {
				yield(h, b.Err)
				return
			}
			if !yield(h, nil) {
				return
			}
		}
	}
}

// Bytes is a batch as a log holds it, or the error of reading it.
type Bytes struct {
	Raw []byte
	Err error
}

// Batches is Headers with the batches' bytes.
func Batches(ctx context.Context, c Cluster, p kafka.Part, from, to int64) iter.Seq2[batch.Header, Bytes] {
	return func(yield func(batch.Header, Bytes) bool) {
		size := int32(headersFetch)
		if to == from+1 {
			size = OneBatchFetch
		}
		for from < to {
			raw, end, err := readChunk(ctx, c, p, from, size)
			if err != nil {
				yield(batch.Header{}, Bytes{Err: err})
				return
			}
			next, more := yieldBatches(raw, from, to, yield)
			switch {
			case !more:
				return
			case next > from:
				from = next
			case len(raw) == 0 && end < to:
				yield(batch.Header{}, Bytes{Err: fmt.Errorf("read %s up to offset %d: %w: it ends at offset %d", p, to, errShort, end)})
				return
			case len(raw) == 0:
				return // compaction removed the rest: see [kafka.Cluster.ReadAt]
			case size == largestFetch:
				yield(batch.Header{}, Bytes{Err: fmt.Errorf("read %s: no response has a complete batch that reaches offset %d", p, from)})
				return
			default:
				size = min(size*2, largestFetch) // one batch larger than the read
			}
		}
	}
}

// readChunk fetches once. While a quota delays the responses it retries the same fetch: otherwise a recovery with much to read
// would start over each time and never finish. A broker never returns a batch that exceeds a whole window of the quota, so after
// throttledFor the error says that.
func readChunk(ctx context.Context, c Cluster, p kafka.Part, from int64, size int32) ([]byte, int64, error) {
	for first := time.Now(); ; {
		began := time.Now()
		raw, end, err := readOnce(ctx, c, p, from, size)
		if err == nil || ctx.Err() != nil || !c.ThrottledSince(began) {
			return raw, end, err
		}
		if action, _ := kafka.Classify(err); action != kafka.Refresh && action != kafka.Retry {
			return raw, end, err
		}
		if time.Since(first) >= throttledFor {
			return nil, 0, fmt.Errorf("a quota on cluster %s has withheld the batch at %s offset %d for %s: raise Lockstep's consumer_byte_rate "+
				"there to at least a tenth of the topic's max.message.bytes: %w", c.Name(), p, from, throttledFor, kerr.ThrottlingQuotaExceeded)
		}
	}
}

func readOnce(ctx context.Context, c Cluster, p kafka.Part, from int64, size int32) ([]byte, int64, error) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	got, err := c.ReadAt(ctx, p, from, size, false)
	if err == nil {
		err = kerr.ErrorForCode(got.ErrorCode)
	}
	if err != nil {
		return nil, 0, err
	}
	return got.RecordBatches, got.HighWatermark, nil
}

// yieldBatches yields the complete batches of one response and returns the offset after them. It returns false when the
// consumer has stopped or the range is done.
func yieldBatches(raw []byte, from, to int64, yield func(batch.Header, Bytes) bool) (int64, bool) {
	var fault error
	next := from
	for h, b := range batch.SplitErr(raw, &fault) {
		if h.Next() <= from {
			continue
		}
		if h.BaseOffset >= to {
			return next, false
		}
		if !yield(h, Bytes{Raw: b}) {
			return next, false
		}
		next = h.Next()
	}
	if fault != nil && !errors.Is(fault, batch.ErrCut) {
		yield(batch.Header{}, Bytes{Err: fault})
		return next, false
	}
	return next, true
}

// HeaderAt returns the header of the batch that holds an offset, if the log still has it.
func HeaderAt(ctx context.Context, c Cluster, p kafka.Part, off int64) (batch.Header, bool, error) {
	for h, err := range Headers(ctx, c, p, off, off+1) {
		if errors.Is(err, kerr.OffsetOutOfRange) {
			return h, false, nil
		}
		if err != nil {
			return h, false, err
		}
		return h, h.BaseOffset <= off && h.LastOffset() >= off, nil
	}
	return batch.Header{}, false, nil
}

// HoldsRecords reports whether a range of a log holds anything but markers.
func HoldsRecords(ctx context.Context, dst Cluster, p kafka.Part, from, to int64) (bool, error) {
	for h, err := range Headers(ctx, dst, p, from, to) {
		if err != nil {
			return false, err
		}
		if !h.Control() {
			return true, nil
		}
	}
	return false, nil
}

// ErrMarker says that an offset holds a marker, so this branch of the log never had a record there.
var ErrMarker = errors.New("the offset holds a transaction marker")

// RecordAt reads one record, if the log still has it. For the offset of a marker it returns ErrMarker.
func RecordAt(ctx context.Context, c Cluster, codecs *batch.Codecs, p kafka.Part, off int64) (rec batch.Record, found bool, err error) {
	for h, b := range Batches(ctx, c, p, off, off+1) {
		switch {
		case Outside(b.Err):
			return rec, false, nil
		case b.Err != nil:
			return rec, false, fmt.Errorf("read a record of %s: %w", c.Name(), b.Err)
		case h.Control() && h.BaseOffset == off:
			return rec, false, ErrMarker
		case h.Control():
			return rec, false, nil
		}
		err = codecs.Decode(b.Raw, func(r batch.Record) error {
			if r.Offset == off {
				rec, found = r, true
			}
			return nil
		})
		return rec, found, err
	}
	return rec, false, nil
}

// Bounds are a partition's log start offset and high watermark, or the error of listing them.
type Bounds struct {
	Start, End int64
	Err        error
}

// ListBounds requests the bounds of logs from their leaders.
func ListBounds(ctx context.Context, c Cluster, parts []kafka.Part) map[kafka.Part]Bounds {
	out := make(map[kafka.Part]Bounds, len(parts))
	if len(parts) == 0 {
		return out
	}
	starts := c.ListOffsets(ctx, parts, kafka.AtStart, false)
	for p, end := range c.ListOffsets(ctx, parts, kafka.AtEnd, false) {
		out[p] = Bounds{Start: starts[p].Offset, End: end.Offset, Err: cmp.Or(starts[p].Err, end.Err)}
	}
	return out
}
