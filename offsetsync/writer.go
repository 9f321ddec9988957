package offsetsync

import (
	"context"
	"fmt"
	"slices"

	"lockstep/internal/model"
)

// laneWriter is a Store's state for a lane that it has opened.
type laneWriter struct {
	id        openingID
	plan      segmentWriter
	land      segmentWriter
	cursor    model.Cursor // the last cursor that Save accepted
	continued bool         // see Opening.Continued
	// planning and saving are the gates: each is set while a call writes the plan, or the landing and cursor.
	planning, saving bool
}

// segmentWriter encodes a plan or landing into segments, and tracks which of them must be written. New entries go into the
// active segment, which is rewritten under the same key until it is full. Full segments are later merged into one. It does no I/O.
type segmentWriter struct {
	size       segmentSize
	last       point         // the newest entry; at first the origin
	total      int64         // entries added
	durable    int64         // entries known to be stored
	seg        int           // number of the active segment
	inSeg      int           // entries in the active segment
	enc        []byte        // the active segment's bytes
	merged     mergedSegment // all entries since the last merge, as one segment
	maxSentSeg int           // the highest segment number that may have been written; -1: none
	full       []segment     // full and merged segments, and tombstones, since the last successful write
	repeatable []point       // entries of the last call, which a caller may pass again when it retries
	inDoubt    bool          // the last write failed, but may have been stored
	dirty      bool          // the active segment has entries that are not durable
}

// segment is one segment's number and bytes. A nil value is a tombstone.
type segment struct {
	n     int
	value []byte
}

// segmentSize has the sizes, in bytes, at which an active and a merged segment are full.
type segmentSize struct{ active, merged int }

// mergedSegment holds the entries of several consecutive segments.
type mergedSegment struct {
	seg int // the number of the first
	enc []byte
}

func newSegmentWriter(origin point, size segmentSize) segmentWriter {
	return segmentWriter{size: size, last: origin, maxSentSeg: -1}
}

// add appends entries. It skips those that the preceding entry implies, and those repeated from the previous call. If an entry
// is lower than an earlier one or contradicts it, add returns ErrPlanOrder and changes nothing.
func (w *segmentWriter) add(pts []point) error {
	repeatable, fresh, err := w.splitNew(pts)
	if err != nil {
		return err
	}
	w.repeatable = repeatable
	for _, p := range fresh {
		w.push(p)
	}
	return nil
}

// splitNew validates pts and returns the new entries as fresh. repeatable has the entries that the next call may repeat: those
// of this call, and those of the previous call if its write is in doubt.
func (w *segmentWriter) splitNew(pts []point) (repeatable, fresh []point, err error) {
	last, before := w.last, w.repeatable
	for _, p := range pts {
		if i := indexOf(before, p); i >= 0 {
			repeatable = append(repeatable, before[:i+1]...)
			before = before[i+1:]
			continue
		}
		jump := p.jumpFrom(last)
		goesBack := p.Count < last.Count || jump < 0
		contradictsInDoubt := w.inDoubt && len(before) > 0 && p.Count <= last.Count
		if goesBack || contradictsInDoubt {
			return nil, nil, fmt.Errorf("%w: %d → %d after %d → %d", ErrPlanOrder, p.Count, p.Off, last.Count, last.Off)
		}
		if jump == 0 {
			continue
		}
		fresh = append(fresh, p)
		last = p
	}
	if w.inDoubt {
		repeatable = append(repeatable, before...)
	}
	return append(repeatable, fresh...), fresh, nil
}

// indexOf finds p in sorted entries. The early return matters with a filter rule, where one call has tens of thousands of
// entries, all after those of the previous call.
func indexOf(pts []point, p point) int {
	if len(pts) == 0 || p.Count > pts[len(pts)-1].Count {
		return -1
	}
	return slices.Index(pts, p)
}

// push appends an entry to the active segment. If that is full, it starts the next segment first.
func (w *segmentWriter) push(p point) {
	const maxEntryBytes = 20 // two varints
	if w.inSeg > 0 && len(w.enc)+maxEntryBytes > w.size.active {
		w.full = append(w.full, segment{w.seg, w.enc})
		w.seg++
		w.inSeg = 0
		w.enc = nil
		if len(w.merged.enc)+maxEntryBytes > w.size.merged {
			w.mergeFull()
		}
	}
	if w.inSeg == 0 {
		w.enc = appendPoint(appendSegmentHead(nil, w.total), nil, p)
	} else {
		w.enc = appendPoint(w.enc, &w.last, p)
	}
	if w.merged.enc == nil {
		w.merged = mergedSegment{w.seg, appendPoint(appendSegmentHead(nil, w.total), nil, p)}
	} else {
		w.merged.enc = appendPoint(w.merged.enc, &w.last, p)
	}
	w.last = p
	w.total++
	w.inSeg++
	w.dirty = true
}

// mergeFull replaces the full segments since the last merge with one, which has the first one's number and starts with its
// bytes. The others get tombstones after it, unless they were never sent. No replaced segment is written again, even if a
// write is in doubt: the first would overwrite the merged segment, and compaction would keep only its entries.
func (w *segmentWriter) mergeFull() {
	merged := w.merged
	w.merged = mergedSegment{}
	w.full = slices.DeleteFunc(w.full, func(s segment) bool { return s.n >= merged.seg })
	w.full = append(w.full, segment{merged.seg, merged.enc})
	for n := merged.seg + 1; n <= min(w.maxSentSeg, w.seg-1); n++ {
		w.full = append(w.full, segment{n, nil})
	}
	w.maxSentSeg = max(w.maxSentSeg, merged.seg)
}

// unsaved returns the segments to write, and counts them as sent. Later entries do not modify the returned bytes.
func (w *segmentWriter) unsaved() []segment {
	out := slices.Clone(w.full)
	if w.dirty {
		out = append(out, segment{w.seg, slices.Clip(w.enc)})
	}
	if n := len(out); n > 0 {
		w.maxSentSeg = max(w.maxSentSeg, out[n-1].n)
	}
	return out
}

// markDurable records that the segments from unsaved were stored.
func (w *segmentWriter) markDurable() {
	w.durable = w.total
	w.full = nil
	w.dirty = false
	w.inDoubt = false
}

// markInDoubt records that writing the segments from unsaved failed. The next write includes their entries again.
func (w *segmentWriter) markInDoubt() { w.inDoubt = true }

// gate selects the planning or saving flag of a lane. The flags act as locks that, unlike Store.mu, are held across a write.
type gate func(*laneWriter) *bool

func planning(w *laneWriter) *bool { return &w.planning }
func saving(w *laneWriter) *bool   { return &w.saving }

// acquire waits until the given gates of all lanes are free, then takes them all at once. Lanes that are not open are omitted
// from the result.
func (s *Store) acquire(ctx context.Context, lanes []model.Lane, gs ...gate) (map[model.Lane]*laneWriter, error) {
	for {
		held, wait := s.tryAcquire(lanes, gs)
		if wait == nil {
			return held, nil
		}
		select {
		case <-wait:
		case <-ctx.Done():
			return nil, fmt.Errorf("wait for another write of the same lane: %w", context.Cause(ctx))
		}
	}
}

// tryAcquire takes all the gates and returns a nil wait, or takes none and returns a channel that the next release closes.
func (s *Store) tryAcquire(lanes []model.Lane, gs []gate) (held map[model.Lane]*laneWriter, wait <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	held = make(map[model.Lane]*laneWriter, len(lanes))
	for _, l := range lanes {
		w := s.lanes[l]
		if w == nil {
			continue
		}
		for _, g := range gs {
			if *g(w) {
				return nil, s.gateReleased
			}
		}
		held[l] = w
	}
	setGates(held, gs, true)
	return held, nil
}

func setGates(held map[model.Lane]*laneWriter, gs []gate, to bool) {
	for _, w := range held {
		for _, g := range gs {
			*g(w) = to
		}
	}
}

func (s *Store) release(held map[model.Lane]*laneWriter, gs ...gate) {
	s.mu.Lock()
	defer s.mu.Unlock()
	setGates(held, gs, false)
	close(s.gateReleased)
	s.gateReleased = make(chan struct{})
}
