package adopt

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
	"lockstep/replicator/batch"
)

// similarWithin is how many source offsets on either side of a likely place are searched for a similar record.
const similarWithin = 4096

// unrelated replaces the set of differing fields for a record that is not similar. It is higher than any such set.
const unrelated = logscan.All + 1

// explainNoMatch adds to noMatch that the target's last record is of another source partition, or how it differs from the most
// similar source record, which shows a copier that changed records. It is only a hint, so a failed read leaves noMatch as it is.
func explainNoMatch(ctx context.Context, req Request, fetched *int64, noMatch error) error {
	m := newMatcher(req, false, fetched)
	newest, err := m.target.before(ctx, m.target.End, 1)
	if err != nil || len(newest) == 0 {
		return noMatch
	}
	if found := newMatcher(req, true, fetched).locate(ctx, Unknown, newest[0].offset); found != "" {
		return fmt.Errorf("%w; %s", noMatch, found)
	}
	for dst, err := range m.target.scan.Records(ctx, newest[0].offset, newest[0].offset+1) {
		if err != nil {
			break
		}
		if src, d := m.mostSimilar(ctx, dst); d != unrelated {
			return fmt.Errorf("%w; the record at source offset %d differs only in %s", noMatch, src.Offset, describe(d, src, dst.Record))
		}
	}
	if m.source.partitions(ctx) > 1 {
		return fmt.Errorf("%w; one possible cause is that %s", noMatch, misplacedCause)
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
		changed = d == logscan.Headers || d != unrelated && src.Timestamp == dst.Timestamp
	}
	return changed, nil
}

// mostSimilar searches around the source offset of the record's timestamp, the stored offset, and the record's own offset.
func (m *matcher) mostSimilar(ctx context.Context, dst logscan.Record) (best batch.Record, least logscan.Fields) {
	s := m.source
	found, _ := logscan.FirstAt(ctx, s.Cluster, []kafka.Part{s.Part}, max(dst.Timestamp, 0), false)
	byTime := found[s.Part]
	if byTime.Err != nil || byTime.Offset < 0 {
		byTime.Offset = s.End
	}
	least, next, copied := unrelated, s.Start, logscan.DigestOf(dst.Record)
	for _, place := range slices.Sorted(slices.Values([]int64{byTime.Offset, m.req.Stored, dst.Offset})) {
		if place < 0 {
			continue
		}
		for src, err := range s.scan.Records(ctx, max(next, place-similarWithin), min(place+similarWithin, s.End)) {
			if err != nil {
				break
			}
			if d := compare(src.Record, copied, dst.LogAppend); d != 0 && d < least {
				best, least = src.Record, d
			}
			next = src.Offset + 1
		}
	}
	return best, least
}

// compare returns unrelated unless two of key, value and timestamp are equal, of which the key or the value is not empty.
func compare(src batch.Record, dst logscan.Digest, logAppend bool) logscan.Fields {
	timed := !logAppend && src.Timestamp >= 0
	d := logscan.DigestOf(src).Differences(dst, logscan.Compared(timed))
	switch other := d &^ logscan.Headers; {
	case (other == 0 || other == logscan.Timestamp) && len(src.Key)+len(src.Value) > 0,
		other == logscan.Key && len(src.Value) > 0,
		other == logscan.Value && len(src.Key) > 0 && timed:
		return d
	}
	return unrelated
}

// describe quotes nothing of the records but the names of headers.
func describe(d logscan.Fields, src, dst batch.Record) string {
	parts := xslices.Map((d &^ logscan.Headers).Names(), func(name string) string { return "its " + name })
	if d&logscan.Headers != 0 {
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
		case logscan.HashHeaders(was) == logscan.HashHeaders(is):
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
	changes := xslices.Map(slices.Sorted(maps.Keys(names)), func(verb string) string { return verb + " " + phrase.List(names[verb]) })
	return strings.Join(changes, " and ")
}
