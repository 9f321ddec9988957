package adopt

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
	"lockstep/replicator/batch"
)

const (
	// chunkRecords is about how many records of a log are in memory at a time.
	chunkRecords = 1 << 16
	// chunkOffsets bounds a chunk of a compacted log, which may turn dense at any offset.
	chunkOffsets = 1 << 20
)

// errUntimed says that the copies do not have the timestamps of their source records.
var errUntimed = errors.New("timestamps cannot be compared")

// entry summarises one record for matching.
type entry struct {
	offset      int64
	time        int64
	fingerprint uint64
	aborted     bool
}

// side reads one of the two logs as entries.
type side struct {
	Log
	scan     logscan.Log
	timed    bool // fingerprints include timestamps
	isTarget bool
}

func newSide(l Log, codecs *batch.Codecs, isolation logscan.Isolation, fetched *int64) *side {
	return &side{Log: l, scan: logscan.Log{Cluster: l.Cluster, Part: l.Part, Codecs: codecs, Isolation: isolation, Fetched: fetched}}
}

// entries yields the records at offsets [from, to), without those that retention deletes meanwhile.
func (s *side) entries(ctx context.Context, from, to int64) iter.Seq2[entry, error] {
	return func(yield func(entry, error) bool) {
		for more := true; more; {
			more = false
			from = max(from, s.Start)
			for r, err := range s.scan.Records(ctx, from, to) {
				if errors.Is(err, kerr.OffsetOutOfRange) && s.startPassed(ctx, from) {
					more = true
					break
				}
				if err == nil && s.timed && (r.Timestamp < 0 || s.isTarget && r.LogAppend) {
					err = errUntimed
				}
				if !yield(entry{r.Offset, r.Timestamp, logscan.DigestOf(r.Record).Fingerprint(s.timed), r.Aborted}, err) || err != nil {
					return
				}
				from = r.Offset + 1
			}
		}
	}
}

// startPassed lists the log start offset again, and reports whether it has moved past an offset.
func (s *side) startPassed(ctx context.Context, offset int64) bool {
	got := s.Cluster.ListOffsets(ctx, []kafka.Part{s.Part}, kafka.AtStart, false)[s.Part]
	if got.Err != nil || got.Offset <= offset {
		return false
	}
	s.Start = got.Offset
	return true
}

// lowestPossible returns an offset below which the log holds no record that equals one of es.
func (s *side) lowestPossible(ctx context.Context, es []entry) (int64, error) {
	if !s.timed {
		return s.Start, nil
	}
	oldest := es[0].time
	for _, e := range es {
		oldest = min(oldest, e.time)
	}
	got := s.Cluster.ListOffsets(ctx, []kafka.Part{s.Part}, oldest, false)[s.Part]
	switch {
	case got.Err != nil:
		return 0, fmt.Errorf("list the offset of %s for a timestamp on cluster %s: %w", s.Part, s.Cluster.Name(), got.Err)
	case got.Offset < 0:
		return s.End, nil
	}
	return got.Offset, nil
}

// after returns the first n records from an offset on that are not aborted, and up to n aborted ones among them.
func (s *side) after(ctx context.Context, from int64, n int) (records, aborted []entry, _ error) {
	for e, err := range s.entries(ctx, from, s.End) {
		switch {
		case err != nil:
			return nil, nil, err
		case !e.aborted:
			records = append(records, e)
		case len(aborted) < n:
			aborted = append(aborted, e)
		}
		if len(records) == n {
			break
		}
	}
	return records, aborted, nil
}

// before returns the last n records below an offset, in log order.
func (s *side) before(ctx context.Context, to int64, n int) (out []entry, _ error) {
	for b := (backward{side: s, to: to, size: int64(n)}); len(out) < n; {
		chunk, err := b.next(ctx, chunkOffsets)
		if err != nil || len(chunk) == 0 {
			return out, err
		}
		out = slices.Concat(chunk, out)
	}
	return out[len(out)-n:], nil
}

// backward reads a log from an offset down to floor, in growing chunks. A copy of it reads on independently.
type backward struct {
	side      *side
	floor, to int64
	size      int64 // of the next chunk, in offsets
}

// next returns the next chunk in log order, or nothing at the floor. It spans at most the wanted offsets, unless those hold no
// record.
func (b *backward) next(ctx context.Context, wanted int64) (chunk []entry, _ error) {
	for b.size = min(b.size, wanted); len(chunk) == 0 && b.to > max(b.floor, b.side.Start); {
		from := max(b.to-b.size, b.floor)
		for e, err := range b.side.entries(ctx, from, b.to) {
			if err != nil {
				return nil, err
			}
			chunk = append(chunk, e)
		}
		b.to = from
		switch {
		case len(chunk) > chunkRecords:
			b.size = chunkRecords
		case len(chunk) <= chunkRecords/2:
			b.size = min(max(b.size*2, nearby), chunkOffsets)
		}
	}
	return chunk, nil
}
