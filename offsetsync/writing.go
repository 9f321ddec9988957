package offsetsync

import (
	"context"
	"fmt"
	"slices"

	"lockstep/internal/model"
)

// laneWriter is what a store keeps of a lane it has opened.
type laneWriter struct {
	id     openingID
	plan   segmentWriter
	land   segmentWriter
	cursor model.Cursor // as last stored
	// planning and saving are set while a call writes the one or the other.
	planning, saving bool
}

// segmentWriter is the end of a plan or landing, as far as it may be written again.
type segmentWriter struct {
	size       segmentSize
	last       point // the newest entry, at first the implied one
	total      int64 // entries given
	durable    int64 // of them certainly stored
	seg        int   // the segment that is being filled
	inSeg      int   // entries in it
	enc        []byte
	merged     mergedSegment // the full segments in front of it that are to become one, and it
	maxSentSeg int           // the highest segment that was handed out for writing, -1: none
	full       []segment     // segments that were filled or joined since all was durable
	repeatable []point       // entries of the last call: a caller that did not hear of its success gives them again
	inDoubt    bool          // whether that call's entries are stored is not known
	dirty      bool          // the segment that is being filled has entries that are not durable
}

// segment is one segment's number and bytes; no bytes are its tombstone.
type segment struct {
	n     int
	value []byte
}

// segmentSize says when a segment is full: one that is being filled, and one that takes the place of several.
type segmentSize struct{ active, merged int }

// mergedSegment is what several segments hold, as one.
type mergedSegment struct {
	seg int // the number of the first
	enc []byte
}

func newSegmentWriter(origin point, size segmentSize) segmentWriter {
	return segmentWriter{size: size, last: origin, maxSentSeg: -1}
}

// add takes entries. One that continues the line is none, and one of the call before is taken as the same. One that goes
// back or contradicts is refused with ErrPlanOrder, and nothing of the call is kept.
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

// splitNew separates what is new. It returns the entries to be recognised when they are given again: those of this call,
// and those of the call before whose fate is not known.
func (w *segmentWriter) splitNew(pts []point) (repeatable, fresh []point, err error) {
	last, before := w.last, w.repeatable
	for _, p := range pts {
		if i := indexOf(before, p); i >= 0 {
			repeatable, before = append(repeatable, before[:i+1]...), before[i+1:]
			continue
		}
		jump := p.jumpFrom(last)
		if p.Count < last.Count || jump < 0 || w.inDoubt && len(before) > 0 && p.Count <= last.Count {
			return nil, nil, fmt.Errorf("%w: %d → %d after %d → %d", ErrPlanOrder, p.Count, p.Off, last.Count, last.Off)
		}
		if jump == 0 {
			continue
		}
		fresh, last = append(fresh, p), p
	}
	if w.inDoubt {
		repeatable = append(repeatable, before...)
	}
	return append(repeatable, fresh...), fresh, nil
}

// indexOf finds p in entries that are in order. Under a filter one call has tens of thousands, all after those of the call before.
func indexOf(pts []point, p point) int {
	if len(pts) == 0 || p.Count > pts[len(pts)-1].Count {
		return -1
	}
	return slices.Index(pts, p)
}

// push appends an entry to the segment that is being filled, or to the next one when that is full.
func (w *segmentWriter) push(p point) {
	const maxEntryBytes = 20 // bytes of one entry
	if w.inSeg > 0 && len(w.enc)+maxEntryBytes > w.size.active {
		w.full = append(w.full, segment{w.seg, w.enc})
		w.seg = w.seg + 1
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
	w.total = w.total + 1
	w.inSeg = w.inSeg + 1
	w.dirty = true
}

// mergeFull puts one segment in the place of all full ones since the last join. It stands in front of their tombstones, and its
// bytes begin with the first one's. None of them is written again, also where the fate of a write is not known: behind the
// tombstones the first one alone would be what compaction keeps. Those that never were handed out need no tombstone.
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

// unsaved returns the segments to write. Their bytes do not change any more: later entries are written behind them.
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

// markDurable says that all of unsaved is durable.
func (w *segmentWriter) markDurable() {
	w.durable, w.full, w.dirty, w.inDoubt = w.total, nil, false, false
}

// markInDoubt says that the fate of unsaved is not known. The next call writes the same bytes again.
func (w *segmentWriter) markInDoubt() { w.inDoubt = true }

// gate is the planning or the saving of a lane.
type gate func(*laneWriter) *bool

func planning(w *laneWriter) *bool { return &w.planning }
func saving(w *laneWriter) *bool   { return &w.saving }

// acquire waits until no other call holds one of the gates of one of the lanes, and then holds all of them. Lanes that are
// not open are left out.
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
