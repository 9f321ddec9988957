package offsetsync

import (
	"bytes"
	"fmt"
	"math"
	"slices"
	"sort"
)

// jumpList is an opening's plan or landing, as far as it has been read from its segments. It maps a record's count to an
// offset: each entry gives one record's offset, and the records up to the next entry follow consecutively. Entries that have
// been joined into the map are dropped.
type jumpList struct {
	// pts are the entries in order, starting with the one that covers the last joined record. The first may be the opening's
	// origin, which no segment stores. Elements are never overwritten.
	pts    []point
	total  int64 // stored entries so far, including dropped ones
	closed bool  // further entries are ignored
	seg    int   // the segment that is being read
	reader segmentReader
	// waiting holds segments, by number, whose preceding entries have not been read. Either compaction kept only a later version
	// of the segment with those entries, or they were trimmed.
	waiting       map[int][]byte
	segmentStarts []segmentStart // of the segments that have been read and are still stored
}

// segmentStart is a segment's number, the first entry that it added to the list, and that entry's index among the opening's
// stored entries. Trim uses it to find the segments that it can delete.
type segmentStart struct {
	seg   int
	index int64
	point
}

func newJumpList(origin point) jumpList { return jumpList{pts: []point{origin}} }

// apply reads a new or longer segment, or keeps it in waiting. It returns an error if the segment is malformed.
func (l *jumpList) apply(seg int, value []byte) error {
	if l.closed {
		return nil
	}
	if seg == l.seg && l.reader.pos > 0 {
		if err := l.readAppended(value); err != nil {
			return err
		}
		return l.readWaiting()
	}
	first, err := segmentFirst(value)
	if err != nil {
		return err
	}
	if first > l.total {
		if l.waiting == nil {
			l.waiting = map[int][]byte{}
		}
		l.waiting[seg] = bytes.Clone(value)
		return nil
	}
	if err := l.readSegment(seg, value); err != nil {
		return err
	}
	return l.readWaiting()
}

// readWaiting reads the waiting segments whose preceding entries are no longer missing.
func (l *jumpList) readWaiting() error {
	for {
		seg, ok := l.nextWaiting()
		if !ok {
			return nil
		}
		value := l.waiting[seg]
		delete(l.waiting, seg)
		if err := l.readSegment(seg, value); err != nil {
			return err
		}
	}
}

// nextWaiting returns the lowest waiting segment that can be read without skipping an entry.
func (l *jumpList) nextWaiting() (seg int, ok bool) {
	for s, value := range l.waiting {
		if first, err := segmentFirst(value); err == nil && first <= l.total && (!ok || s < seg) {
			seg, ok = s, true
		}
	}
	return seg, ok
}

// readAppended reads a longer version of the current segment.
func (l *jumpList) readAppended(value []byte) error {
	pts, err := l.reader.readNew(value)
	if err != nil {
		return fmt.Errorf("segment %d: %w", l.seg, err)
	}
	return l.add(l.seg, pts)
}

// readSegment reads a segment from its start, and skips the entries that are already known. A merged segment repeats the
// entries of those that it replaced, and compaction may have removed some of those before they were read.
func (l *jumpList) readSegment(seg int, value []byte) error {
	var r segmentReader
	pts, err := r.readNew(value)
	if err != nil {
		return fmt.Errorf("segment %d: %w", seg, err)
	}
	known := l.total - r.first
	if known >= int64(len(pts)) {
		return nil
	}
	l.seg, l.reader = seg, r
	return l.add(seg, pts[known:])
}

// add appends a segment's entries.
func (l *jumpList) add(seg int, pts []point) error {
	if len(pts) > 0 && !l.hasSegment(seg) {
		l.segmentStarts = append(l.segmentStarts, segmentStart{seg, l.total, pts[0]})
	}
	for _, p := range pts {
		if n := len(l.pts); n > 0 && (p.Count < l.pts[n-1].Count || p.jumpFrom(l.pts[n-1]) < 0) {
			return fmt.Errorf("segment %d: %w: entry %d → %d is lower than the previous entry %d → %d", seg, ErrMalformed, p.Count, p.Off, l.pts[n-1].Count, l.pts[n-1].Off)
		}
		l.pts = append(l.pts, p)
	}
	l.total += int64(len(pts))
	return nil
}

// hasSegment reports whether a segment has been read and is still stored. It is usually the last one.
func (l *jumpList) hasSegment(seg int) bool {
	for i := len(l.segmentStarts) - 1; i >= 0; i-- {
		if l.segmentStarts[i].seg == seg {
			return true
		}
	}
	return false
}

// applyTrim stops waiting for the entries below index first, which were trimmed after the target deleted their records.
func (l *jumpList) applyTrim(first int64) error {
	if l.closed || l.total >= first {
		return nil
	}
	l.pts = nil
	l.total = first
	l.reader = segmentReader{}
	l.segmentStarts = nil
	return l.readWaiting()
}

// close keeps the first n stored entries and ignores all later ones.
func (l *jumpList) close(n int64) {
	if drop := l.total - n; drop > 0 {
		l.pts = slices.Clip(l.pts[:max(0, int64(len(l.pts))-drop)])
		l.total = n
	}
	l.closed = true
	l.waiting = nil
}

// offsetOf returns the offset of the record with count c, and the count of the next entry (math.MaxInt64 if there is none). It
// reports false below the first entry.
func (l *jumpList) offsetOf(c int64) (off, until int64, ok bool) {
	i := sort.Search(len(l.pts), func(i int) bool { return l.pts[i].Count > c })
	if i == 0 {
		return 0, 0, false
	}
	until = math.MaxInt64
	if i < len(l.pts) {
		until = l.pts[i].Count
	}
	p := l.pts[i-1]
	return p.Off + (c - p.Count), until, true
}

// firstCount returns the lowest count that the list covers.
func (l *jumpList) firstCount() (int64, bool) {
	if len(l.pts) == 0 {
		return 0, false
	}
	return l.pts[0].Count, true
}

// dropJoined frees entries once the records below count c are joined. It keeps the one that covers record c-1, which
// checkCursor needs.
func (l *jumpList) dropJoined(c int64) {
	i := sort.Search(len(l.pts), func(i int) bool { return l.pts[i].Count > c-1 })
	if i > 1 {
		l.pts = l.pts[i-1:]
	}
}

// replaceFrom replaces all entries from count c on with pts.
func (l *jumpList) replaceFrom(c int64, pts []point) {
	i := sort.Search(len(l.pts), func(i int) bool { return l.pts[i].Count >= c })
	l.pts = append(slices.Clip(l.pts[:i]), pts...)
}
