package logscan

import (
	"bytes"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/base/parallel"
	"lockstep/internal/base/waiting"
	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/replicator/batch"
)

// A broker's lookup by time goes wrong in two ways:
//
//   - It takes a marker for a record. Hole markers, seals and a reserve are abort markers with the time at which they were written,
//     so older records can follow. The broker then hides all later timestamps up to the marker's, and they may be in any order: only
//     reading every batch finds the first.
//   - It searches only the first segment whose largest timestamp reaches the time. If that timestamp is a deleted record's, or for
//     padding the file's, it finds nothing, although later segments have newer records.

const (
	lookupTimeout = 30 * time.Second // for the reads of all partitions together
	markerFetch   = 128              // bytes; enough for one marker
	tailFetch     = 16 << 10         // bytes; enough for the last batch of most idle partitions
	maxLookBack   = 4096             // offsets in one step back over markers
)

// TimeCluster is the part of [kafka.Cluster] that a lookup by time needs.
type TimeCluster interface {
	Cluster
	Lister
	ReadMany(ctx context.Context, reads map[kafka.Part]kafka.Read, committed bool) map[kafka.Part]kafka.Fetched
}

// Unfinished says why the broker's response for a partition is not corrected. No record below Offset reaches the time.
type Unfinished struct {
	Offset int64
	Err    error
}

// FirstAt is [kafka.Cluster.ListOffsets], but for a time it returns the first record that reaches it, whatever padding the log has.
// Where the broker finds a commit marker, which is never padding, it returns that.
//
// Reading takes at most half of ctx's time. If it fails, the partition keeps the broker's response, and is in the second result.
// Partitions without padding share one fetch per broker.
func FirstAt(ctx context.Context, c TimeCluster, parts []kafka.Part, millis int64, committed bool) (map[kafka.Part]kafka.Offset, map[kafka.Part]Unfinished) {
	found := c.ListOffsets(ctx, parts, millis, committed)
	if millis < 0 {
		return found, nil
	}
	limit := lookupTimeout
	if deadline, ok := ctx.Deadline(); ok {
		limit = min(limit, time.Until(deadline)/2)
	}
	ctx, done := waiting.Optional(ctx, limit)
	defer done()
	l := &lookup{c: c, millis: millis, committed: committed, found: found, unfinished: make(map[kafka.Part]Unfinished)}
	missed := l.missed(ctx, parts)
	l.search(ctx, append(missed, l.afterAborts(ctx)...))
	return l.found, l.unfinished
}

// lookup corrects a broker's responses for one time.
type lookup struct {
	c          TimeCluster
	millis     int64
	committed  bool
	found      map[kafka.Part]kafka.Offset
	unfinished map[kafka.Part]Unfinished
}

func (l *lookup) log(p kafka.Part) Log { return Log{Cluster: l.c, Part: p, Isolation: WithMarkers} }

func (l *lookup) reaches(h batch.Header) bool {
	return !h.Control() && h.Count != 0 && h.MaxTimestamp >= l.millis
}

// missed returns the logs in which the broker finds nothing, although their last records reach the time.
func (l *lookup) missed(ctx context.Context, parts []kafka.Part) []Span {
	parts = xslices.Filter(parts, func(p kafka.Part) bool { return l.found[p].Err == nil && l.found[p].Offset < 0 })
	spans := xslices.Filter(Spans(ctx, l.c, parts, l.committed), func(s Span) bool { return s.Err == nil && s.Start < s.End })
	if len(spans) == 0 {
		return nil
	}
	reads := make(map[kafka.Part]kafka.Read, len(spans))
	for _, s := range spans {
		reads[s.Part] = kafka.Read{Offset: max(s.Start, s.End-2), MaxBytes: tailFetch}
	}
	tails, newer := l.c.ReadMany(ctx, reads, false), make([]bool, len(spans))
	parallel.For(len(spans), searchesAtOnce, func(i int) { newer[i] = l.endsNewer(ctx, spans[i], tails[spans[i].Part]) })
	var missed []Span
	for i, s := range spans {
		if newer[i] {
			missed = append(missed, s)
		}
	}
	if len(missed) == 0 {
		return nil
	}
	// The records may have arrived after the first lookup.
	for p, o := range l.c.ListOffsets(ctx, xslices.Map(missed, func(s Span) kafka.Part { return s.Part }), l.millis, l.committed) {
		if o.Err == nil {
			l.found[p] = o
		}
	}
	return xslices.Filter(missed, func(s Span) bool { return l.found[s.Part].Offset < 0 })
}

// endsNewer reports whether a log's last records, before any markers, reach the time. It is false if they cannot be read.
// It fetches only if tail, a response for the last offsets, does not have them.
func (l *lookup) endsNewer(ctx context.Context, s Span, tail kafka.Fetched) bool {
	var seen, newer bool
	note := func(b Batch) error {
		seen = seen || !b.Control()
		newer = newer || l.reaches(b.Header)
		return nil
	}
	next, _ := l.log(s.Part).split(tail.Partition, s.Start, s.End, note) // an error leaves next below the end
	seen = seen && next >= s.End
	for to, step := s.End, int64(2); tail.Err == nil && to > s.Start && !seen; to, step = to-step, min(step*8, maxLookBack) {
		for b, err := range l.log(s.Part).Batches(ctx, max(s.Start, to-step), to) {
			if err != nil {
				return newer
			}
			_ = note(b)
		}
	}
	return newer
}

// afterAborts returns the rest of the logs in which the broker has found an abort marker.
func (l *lookup) afterAborts(ctx context.Context) []Span {
	reads := make(map[kafka.Part]kafka.Read)
	for p, o := range l.found {
		if o.Err == nil && o.Offset >= 0 {
			reads[p] = kafka.Read{Offset: o.Offset, MaxBytes: markerFetch}
		}
	}
	// A response omits the batches that are larger than a marker. It may also be full, or have only one partition from tiered
	// storage, so the omitted partitions are fetched again as long as markers turn up.
	var spans []Span
	for again := true; again && len(reads) > 0; {
		again = false
		for p, got := range l.c.ReadMany(ctx, maps.Clone(reads), false) {
			from, end := reads[p].Offset, got.Partition.HighWatermark
			if l.committed && got.Partition.LastStableOffset >= 0 {
				end = got.Partition.LastStableOffset
			}
			delete(reads, p)
			if got.Err != nil {
				l.unfinished[p] = Unfinished{from, got.Err}
			} else if startsWithAbort(got.Partition.RecordBatches) {
				spans = append(spans, Span{Part: p, Start: from, End: end})
				again = true
			}
		}
	}
	return spans
}

func startsWithAbort(batches []byte) bool {
	for h, raw := range batch.Split(batches) {
		var marker kmsg.Record // its key is a version and a type, of which 0 is abort
		return h.Control() && marker.ReadFrom(raw[batch.HeaderSize:]) == nil && bytes.HasSuffix(marker.Key, []byte{0, 0})
	}
	return false
}

// search replaces the broker's responses with what reading the spans finds.
func (l *lookup) search(ctx context.Context, spans []Span) {
	firsts := make([]kafka.Offset, len(spans))
	parallel.For(len(spans), searchesAtOnce, func(i int) { firsts[i] = l.first(ctx, spans[i]) })
	for i, o := range firsts {
		if o.Err != nil {
			l.unfinished[spans[i].Part] = Unfinished{o.Offset, o.Err}
		} else {
			l.found[spans[i].Part] = o
		}
	}
}

// first returns the first record of a span that reaches the time, or offset -1. With an error, it returns how far it has read.
func (l *lookup) first(ctx context.Context, s Span) kafka.Offset {
	from := s.Start
	for b, err := range l.log(s.Part).Batches(ctx, s.Start, s.End) {
		var records []*kgo.Record
		if err == nil && l.reaches(b.Header) {
			records, _, err = l.log(s.Part).Poll(ctx, from)
		}
		if err != nil {
			return kafka.Offset{Offset: from, Err: err}
		}
		if i := slices.IndexFunc(records, func(r *kgo.Record) bool { return r.Offset < s.End && r.Timestamp.UnixMilli() >= l.millis }); i >= 0 {
			return kafka.Offset{Offset: records[i].Offset, LeaderEpoch: records[i].LeaderEpoch, Timestamp: records[i].Timestamp.UnixMilli()}
		}
		from = b.Next()
	}
	return kafka.Offset{Offset: -1, LeaderEpoch: -1, Timestamp: -1}
}
