package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sort"
)

// A reader holds no index of the whole archive. It finds the two stored states between which a run passed an offset, and loads the
// commits between them: a segment.

// cursors say how far a reader's runs and their copies had come in one stored state. Those that began later are absent.
type cursors map[RunID]cursor

type cursor struct{ next, maxTime int64 }

// segment has the extents of a reader's runs in the commits after one stored state, up to the next.
type segment struct {
	blocks []location
	filled []int64 // by block, the bytes of batches in it and in those before it
	spans  map[RunID][]span
	damage error   // why some commits are left out
	lost   []int64 // their numbers
	bytes  int     // of memory
}

// span is an extent, and where its batches are in a block of the segment.
type span struct {
	from, to, minTime, maxTime int64
	block, at, size, records   int32
	lostBefore                 int32 // how many commits of the segment
}

// found says that offsets [from, to) are in a segment, in the extents of a run or of its copy.
type found struct {
	run      RunID
	segment  int
	from, to int64
}

// About the memory that the elements of the index take.
const (
	cursorBytes   = 40
	spanBytes     = 64
	locationBytes = 200
)

// cursorAfter returns how far a run or copy had come at the end of a segment.
func (r *Reader) cursorAfter(ctx context.Context, segment int, run RunID) (cursor, error) {
	all, err := r.cursorsAfter(ctx, segment)
	return all[run], err
}

func (r *Reader) cursorsAfter(ctx context.Context, segment int) (cursors, error) {
	return r.cursors.get(segment, func() (_ cursors, _ int, err error) {
		s := r.state
		if segment+1 < len(r.states) {
			s, err = r.archive.storedState(ctx, r.states[segment+1])
		}
		switch err = r.explain(ctx, err); {
		case errors.Is(err, ErrExpired): // it is before everything that can still be read
			return nil, 0, nil
		case Unusable(err):
			out, err := r.cursorsOfSpans(ctx, segment)
			return out, len(out) * cursorBytes, err
		case err != nil:
			return nil, 0, err
		}
		out := make(cursors)
		for id, end := range r.ends {
			if run := s.Runs[id]; run != nil {
				out[id] = cursor{run.Next, run.MaxTime}
			} else if id <= s.LastRun && r.state.Runs[id] == nil { // a copy, which is complete unless it is found below
				out[id] = cursor{next: end}
			}
		}
		for _, run := range s.Runs {
			if c := run.Copies.Open; c.Next < out[c.ID].next {
				out[c.ID] = cursor{next: c.Next}
			}
		}
		return out, len(out) * cursorBytes, nil
	})
}

// cursorsOfSpans makes up for the state at the end of a segment.
func (r *Reader) cursorsOfSpans(ctx context.Context, segment int) (cursors, error) {
	out := make(cursors)
	if segment > 0 {
		before, err := r.cursorsAfter(ctx, segment-1)
		if err != nil {
			return nil, err
		}
		maps.Copy(out, before)
	}
	s, err := r.segment(ctx, segment)
	if err != nil {
		return nil, err
	}
	for id, spans := range s.spans {
		for _, sp := range spans {
			out[id] = cursor{max(out[id].next, sp.to), max(out[id].maxTime, sp.maxTime)}
		}
	}
	return out, nil
}

// holder returns the run or its copy, whichever an offset is read from.
func (r *Reader) holder(run RunID, offset int64) RunID {
	if c := r.state.Runs[run].Copies.Done; c.Start <= offset && offset < c.Until {
		return c.ID
	}
	return run
}

// segmentOf returns the segment that holds an offset.
func (r *Reader) segmentOf(ctx context.Context, run RunID, offset int64) (found, error) {
	in := r.holder(run, offset)
	r.mu.Lock()
	f := r.found[in]
	r.mu.Unlock()
	if f.from <= offset && offset < f.to {
		return f, nil
	}
	f, err := r.findSegment(ctx, in, offset)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.found[in] = f
	return f, err
}

func (r *Reader) findSegment(ctx context.Context, in RunID, offset int64) (found, error) {
	segment, err := search(0, len(r.states)-1, func(i int) (bool, error) {
		c, err := r.cursorAfter(ctx, i, in)
		return c.next > offset, err
	})
	if err != nil {
		return found{}, err
	}
	end, err := r.cursorAfter(ctx, segment, in)
	return found{in, segment, offset, end.next}, err
}

func (r *Reader) segment(ctx context.Context, i int) (*segment, error) {
	return r.segments.get(i, func() (*segment, int, error) {
		last, limit := r.state.Number, r.limit
		if i+1 < len(r.states) {
			last, limit = r.states[i+1], r.states[i+1]
		}
		s, err := r.archive.loadSegment(ctx, r.states[i], last, patchesOf(r.patches, r.states[i], limit), r.ends, r.state.hidden)
		if err != nil {
			return nil, 0, err
		}
		if i == 0 {
			s.damage = cmp.Or(r.closed, s.damage)
		}
		s.damage = r.explain(ctx, s.damage)
		return s, s.bytes, nil
	})
}

// indexAhead loads the segments that hold a run's offsets from one on, while they are small. Each takes several round trips, during
// which a fetch would wait. The fetch that needs a segment reports its error.
func (r *Reader) indexAhead(ctx context.Context, run RunID, offset int64, bytes int) {
	defer r.indexing.Store(false)
	const segments = 4
	for range segments {
		if offset >= r.ends[run] || bytes > r.segments.limit/4 {
			return
		}
		f, err := r.findSegment(ctx, r.holder(run, offset), offset)
		if err != nil {
			return
		}
		s, err := r.segment(ctx, f.segment)
		if err != nil {
			return
		}
		offset, bytes = f.to, bytes+s.bytes
	}
}

// loadSegment reads the commits after one number up to another, and then their patches. ends says up to where each run is wanted.
func (a *Archive) loadSegment(ctx context.Context, after, last int64, patches []string, ends map[RunID]int64, hidden map[RunID][]offsets) (*segment, error) {
	s := &segment{spans: make(map[RunID][]span)}
	lose := func(number int64, err error) { s.damage, s.lost = cmp.Or(s.damage, err), append(s.lost, number) }
	var held *commit // until the next one has shown that it follows it
	number := after
	for c, err := range a.commits(ctx, after, last) {
		number++
		if err != nil && !Permanent(err) {
			return nil, err
		}
		if held != nil && err == nil && c.follows(held.hash) != nil {
			lose(held.Number, c.follows(held.hash))
		} else if held != nil {
			s.add(held, ends, hidden)
		}
		held = c
		if err != nil {
			held = nil
			lose(number, err)
		}
	}
	if held != nil {
		s.add(held, ends, hidden)
	}
	read, err := a.readPatches(ctx, patches)
	for _, p := range read {
		s.add(p, ends, hidden)
	}
	return s, err
}

func (s *segment) add(c *commit, ends map[RunID]int64, hidden map[RunID][]offsets) {
	locations, used, index := c.locations(), make(map[int32]int32), make(map[int32]int32)
	var added []int32
	for _, e := range c.Extents {
		at := used[e.Block]
		used[e.Block] += e.Size
		cuts := func(o offsets) bool { return e.From < o.from && o.from < e.to() || e.From < o.to && o.to < e.to() }
		// An extent of a patch can reach across commits, and so across the end of the state or of a hidden period.
		if e.From >= ends[e.Run] || c.isPatch() && (e.to() > ends[e.Run] || slices.ContainsFunc(hidden[e.Run], cuts)) {
			continue
		}
		if slices.ContainsFunc(hidden[e.Run], func(o offsets) bool { return o.from <= e.From && e.From < o.to }) {
			e.Size = 0
		}
		block, known := index[e.Block]
		if e.Size == 0 {
			block = int32(len(s.blocks)) - 1 // only its place in the order of reading
		} else if !known {
			block = int32(len(s.blocks))
			index[e.Block], s.blocks, added = block, append(s.blocks, locations[e.Block]), append(added, e.Block)
			s.bytes += locationBytes
		}
		s.insert(e.Run, span{e.From, e.to(), e.MinTime, e.MinTime + e.Millis, block, at, e.Size, int32(e.Records), int32(len(s.lost))})
	}
	for _, block := range added {
		s.filled = append(s.filled, s.before(int32(len(s.filled)))+max(int64(used[block]), leastBlockBytes))
	}
}

// before returns the bytes of batches in the blocks before one.
func (s *segment) before(block int32) int64 {
	if block <= 0 {
		return 0
	}
	return s.filled[block-1]
}

// insert adds a span in place of those that begin in it: what was written later was written to replace them.
func (s *segment) insert(run RunID, sp span) {
	spans := s.spans[run]
	s.spans[run] = slices.Replace(spans, firstFrom(spans, sp.from), firstFrom(spans, sp.to), sp)
	s.bytes += spanBytes
}

// firstFrom returns the index of the first span that begins at an offset or later.
func firstFrom(spans []span, offset int64) int {
	return sort.Search(len(spans), func(i int) bool { return spans[i].from >= offset })
}

// endOf returns up to where a span is read. A patch has only the end of it if the source had deleted the rest.
func (s *segment) endOf(run RunID, sp span) int64 {
	spans := s.spans[run]
	if i := firstFrom(spans, sp.from+1); i < len(spans) {
		return min(sp.to, spans[i].from)
	}
	return sp.to
}

// spansOf returns the spans of a read, as long as no commit between them is left out. Without any it sets the read's error.
func (s *segment) spansOf(read *Read) []span {
	spans := s.spans[read.in.run]
	next := firstFrom(spans, read.Offset+1)
	if next == 0 || spans[next-1].to <= read.Offset {
		read.Err = cmp.Or(s.damage, inObject(commitFolder, fmt.Errorf("%w: a state has offsets that no commit has", ErrDamaged)))
		read.Intact = read.in.to
		if next < len(spans) {
			read.Intact = spans[next].from
		}
		return nil
	}
	spans = spans[next-1:]
	n, room := 1, read.MaxBytes-spans[0].size
	for ; n < len(spans) && spans[n].from == spans[n-1].to && spans[n].block >= spans[n-1].block && spans[n].size <= room; n++ {
		room -= spans[n].size
	}
	return spans[:n]
}
