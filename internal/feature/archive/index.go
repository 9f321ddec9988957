package archive

import (
	"cmp"
	"context"
	"fmt"
	"sort"
)

// A reader holds no index of the whole archive. It finds the two stored states between which a run passed an offset, and loads the
// commits between them: a segment.

// cursors are the next offsets of a reader's runs in one stored state. Runs that began later are absent.
type cursors map[RunID]int64

// segment has the extents of a reader's runs in the commits after one stored state, up to the next.
type segment struct {
	blocks []location
	spans  map[RunID][]span
	damage error // why some commits are left out
}

// span is an extent, and where its batches are in a block of the segment.
type span struct {
	from, to, minTime int64
	block, at, size   int32
}

// found says that a run's offsets [from, to) are in a segment.
type found struct {
	segment  int
	from, to int64
}

// About the memory that the elements of the index take.
const (
	cursorBytes   = 32
	spanBytes     = 56
	locationBytes = 200
)

// cursorAfter returns how far a run had come at the end of a segment.
func (r *Reader) cursorAfter(ctx context.Context, segment int, run RunID) (int64, error) {
	if segment+1 == len(r.states) {
		return r.state.Runs[run].Next, nil
	}
	all, err := r.cursors.get(segment, func() (cursors, int, error) {
		s, err := r.archive.state(ctx, r.states[:segment+2])
		if err != nil {
			return nil, 0, err
		}
		out := make(cursors)
		for id, run := range s.Runs {
			if r.runs[id] {
				out[id] = run.Next
			}
		}
		return out, len(out) * cursorBytes, nil
	})
	return all[run], err
}

// segmentOf returns the segment that holds an offset.
func (r *Reader) segmentOf(ctx context.Context, run RunID, offset int64) (found, error) {
	r.mu.Lock()
	f := r.found[run]
	r.mu.Unlock()
	if f.from <= offset && offset < f.to {
		return f, nil
	}
	segment, err := search(0, len(r.states)-1, func(i int) (bool, error) {
		next, err := r.cursorAfter(ctx, i, run)
		return next > offset, err
	})
	if err != nil {
		return found{}, err
	}
	to, err := r.cursorAfter(ctx, segment, run)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.found[run] = found{segment, offset, to}
	return r.found[run], err
}

func (r *Reader) segment(ctx context.Context, i int) (*segment, error) {
	return r.segments.get(i, func() (*segment, int, error) {
		last := r.state.Number
		if i+1 < len(r.states) {
			last = r.states[i+1]
		}
		s, previous, bytes := &segment{spans: make(map[RunID][]span)}, "", 0
		for c, err := range r.archive.commits(ctx, r.states[i], last) {
			if err == nil {
				err = inObject(objectName(commitFolder, c.Number), cmp.Or(c.of(r.state.Archive), c.follows(cmp.Or(previous, c.Previous))))
			}
			switch {
			case err == nil:
				previous, bytes = c.hash, bytes+s.add(c, r.runs)
			case Permanent(err):
				previous, s.damage = "", cmp.Or(s.damage, err)
			default:
				return nil, 0, err
			}
		}
		return s, bytes, nil
	})
}

func (s *segment) add(c *commit, runs map[RunID]bool) (bytes int) {
	locations, used, index := c.locations(), make(map[int32]int32), make(map[int32]int32)
	for _, e := range c.Extents {
		at := used[e.Block]
		if used[e.Block] += e.Size; !runs[e.Run] {
			continue
		}
		block, known := index[e.Block]
		if e.Size == 0 {
			block = int32(len(s.blocks)) - 1 // only its place in the order of reading
		} else if !known {
			block = int32(len(s.blocks))
			index[e.Block], s.blocks = block, append(s.blocks, locations[e.Block])
			bytes += locationBytes
		}
		s.spans[e.Run] = append(s.spans[e.Run], span{e.From, e.to(), e.MinTime, block, at, e.Size})
		bytes += spanBytes
	}
	return bytes
}

// spansOf returns the spans of a read, as long as no commit between them is left out. Without any it sets the read's error.
func (s *segment) spansOf(read *Read) []span {
	spans := s.spans[read.Run]
	spans = spans[sort.Search(len(spans), func(i int) bool { return spans[i].to > read.Offset }):]
	if len(spans) == 0 || spans[0].from > read.Offset {
		read.Err = cmp.Or(s.damage, inObject(commitFolder, fmt.Errorf("%w: a state has offsets that no commit has", ErrDamaged)))
		if read.Intact = read.in.to; len(spans) > 0 {
			read.Intact = spans[0].from
		}
		return nil
	}
	n, room := 1, read.MaxBytes-spans[0].size
	for ; n < min(len(spans), blocksPerFetch) && spans[n].from == spans[n-1].to && spans[n].size <= room; n++ {
		room -= spans[n].size
	}
	return spans[:n]
}
