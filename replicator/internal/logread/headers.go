package logread

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
	"lockstep/replicator/batch"
)

const (
	// readTimeout bounds one fetch.
	readTimeout = 15 * time.Second
	// headersFetch is the fetch size for reading a range.
	headersFetch = 1 << 20
	// OneBatchFetch is the fetch size for reading a single offset. A larger batch is still returned.
	OneBatchFetch = 16 << 10
)

// Outside reports whether a read failed because its offset is before the log's start or after its end.
func Outside(err error) bool {
	return errors.Is(err, kerr.OffsetOutOfRange) || errors.Is(err, logscan.ErrShort)
}

// Headers yields the header of every batch from offset from up to, but not including, offset to, with control batches and
// uncommitted ones. An error is yielded last. A log that ends before to is an error.
func Headers(ctx context.Context, c Cluster, p kafka.Part, from, to int64) iter.Seq2[batch.Header, error] {
	return func(yield func(batch.Header, error) bool) {
		for h, b := range Batches(ctx, c, p, from, to) {
			if !yield(h, b.Err) {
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
	log := logscan.Log{Cluster: c, Part: p, Isolation: logscan.WithMarkers, FetchBytes: headersFetch, FetchTimeout: readTimeout}
	if to == from+1 {
		log.FetchBytes = OneBatchFetch
	}
	return func(yield func(batch.Header, Bytes) bool) {
		for b, err := range log.Batches(ctx, from, to) {
			if !yield(b.Header, Bytes{b.Raw, err}) {
				return
			}
		}
	}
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

// ErrMarker says that an offset holds a transaction marker. Unlike an offset that compaction has emptied, that proves that
// this log never had a record there, unless it was truncated and rewritten.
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
	for _, s := range logscan.Spans(ctx, c, parts, false) {
		out[s.Part] = Bounds{s.Start, s.End, s.Err}
	}
	return out
}
