package adopt

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"lockstep/internal/base/phrase"
	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
	"lockstep/replicator/batch"
)

// similarWithin is how many source offsets on either side of a likely place are searched for a similar record.
const similarWithin = 4096

// difference is the parts in which two records differ. The lower it is, the more alike they are.
type difference int

const (
	inHeaders difference = 1 << iota
	inTimestamp
	inKey
	inValue
	unrelated
)

// withSimilar adds to noMatch how the target's last record differs from the most similar source record, if one is found. That
// shows a copier which changed records. It is only a hint, so a failed read leaves noMatch as it is.
func (m *matcher) withSimilar(ctx context.Context, noMatch error) error {
	newest, err := m.target.before(ctx, m.target.End, 1)
	if err != nil || len(newest) == 0 {
		return noMatch
	}
	for dst, err := range m.target.scan.Records(ctx, newest[0].offset, newest[0].offset+1) {
		if err != nil {
			break
		}
		if src, d := m.mostSimilar(ctx, dst); d != unrelated {
			return fmt.Errorf("%w; the record at source offset %d differs only in %s", noMatch, src.Offset, d.describe(src, dst.Record))
		}
	}
	return noMatch
}

// isChangedCopy reports whether the source still has a record from the same time as a target record, and similar to it.
func (m *matcher) isChangedCopy(ctx context.Context, record entry) (changed bool, _ error) {
	for dst, err := range m.target.scan.Records(ctx, record.offset, record.offset+1) {
		if err != nil {
			return false, err
		}
		src, d := m.mostSimilar(ctx, dst)
		changed = d == inHeaders || d != unrelated && src.Timestamp == dst.Timestamp
	}
	return changed, nil
}

// mostSimilar searches around the source offset of the record's timestamp, the stored offset, and the record's own offset.
func (m *matcher) mostSimilar(ctx context.Context, dst logscan.Record) (best batch.Record, least difference) {
	s := m.source
	byTime := s.Cluster.ListOffsets(ctx, []kafka.Part{s.Part}, max(dst.Timestamp, 0), false)[s.Part]
	if byTime.Err != nil || byTime.Offset < 0 {
		byTime.Offset = s.End
	}
	least, next := unrelated, s.Start
	for _, place := range slices.Sorted(slices.Values([]int64{byTime.Offset, m.req.Stored, dst.Offset})) {
		if place < 0 {
			continue
		}
		for src, err := range s.scan.Records(ctx, max(next, place-similarWithin), min(place+similarWithin, s.End)) {
			if err != nil {
				break
			}
			if d := compare(src.Record, dst); d != 0 && d < least {
				best, least = src.Record, d
			}
			next = src.Offset + 1
		}
	}
	return best, least
}

// compare returns unrelated unless two of key, value and timestamp are equal, of which the key or the value is not empty.
func compare(src batch.Record, dst logscan.Record) (d difference) {
	timed := !dst.LogAppend && src.Timestamp >= 0
	if timed && src.Timestamp != dst.Timestamp {
		d |= inTimestamp
	}
	if !logscan.SameContent(batch.Record{Key: src.Key}, batch.Record{Key: dst.Key}) {
		d |= inKey
	}
	if !logscan.SameContent(batch.Record{Value: src.Value}, batch.Record{Value: dst.Value}) {
		d |= inValue
	}
	switch {
	case (d == 0 || d == inTimestamp) && len(src.Key)+len(src.Value) > 0:
	case d == inKey && len(src.Value) > 0:
	case d == inValue && len(src.Key) > 0 && timed:
	default:
		return unrelated
	}
	if !sameHeaders(src.Headers, dst.Headers) {
		d |= inHeaders
	}
	return d
}

func sameHeaders(a, b []batch.RecordHeader) bool {
	return logscan.SameContent(batch.Record{Headers: a}, batch.Record{Headers: b})
}

// describe quotes nothing of the records but the names of headers.
func (d difference) describe(src, dst batch.Record) string {
	var parts []string
	if name := map[difference]string{inTimestamp: "its timestamp", inKey: "its key", inValue: "its value"}[d&^inHeaders]; name != "" {
		parts = append(parts, name)
	}
	if d&inHeaders != 0 {
		parts = append(parts, "its headers (the copy "+headerChanges(src.Headers, dst.Headers)+")")
	}
	return strings.Join(parts, " and ")
}

func headerChanges(src, dst []batch.RecordHeader) string {
	byName := make(map[string][2][]batch.RecordHeader)
	for side, headers := range [][]batch.RecordHeader{src, dst} {
		for _, h := range headers {
			both := byName[string(h.Key)]
			both[side] = append(both[side], h)
			byName[string(h.Key)] = both
		}
	}
	names := make(map[string][]string) // by verb
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		verb := "changes"
		switch was, is := byName[name][0], byName[name][1]; {
		case sameHeaders(was, is):
			continue
		case len(is) > len(was):
			verb = "adds"
		case len(is) < len(was):
			verb = "lacks"
		}
		names[verb] = append(names[verb], fmt.Sprintf("%.64q", name))
	}
	if len(names) == 0 {
		return "has them in another order"
	}
	var changes []string
	for _, verb := range slices.Sorted(maps.Keys(names)) {
		changes = append(changes, verb+" "+phrase.List(names[verb]))
	}
	return strings.Join(changes, " and ")
}
