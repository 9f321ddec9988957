package adopt

import (
	"context"
	"fmt"
	"slices"

	"lockstep/internal/model"
	"lockstep/offsetsync"
)

// aligner walks backward through both logs, and maps each source record to its last copy below that of its successor.
type aligner struct {
	*matcher
	from   int64    // the oldest source offset to map
	reader backward // of the target
	loaded []entry  // target records that were read and not passed yet

	chunk, newer []entry          // of the source: the records being mapped, and those after them
	lowest       map[uint64]int64 // by fingerprint, for chunk: the lowest target offset seen with it; nil until needed
	known        map[uint64]entry // chunk and newer by fingerprint; nil until needed
	exhausted    bool             // the target has no older record
}

// align returns the map from the oldest wanted source offset up to last. ahead are the source records that follow.
func (m *matcher) align(ctx context.Context, last pair, ahead []entry) (*offsetsync.Map, error) {
	a := &aligner{matcher: m, from: max(m.source.Start, min(m.req.From, last.matched, last.src-nearby)), chunk: ahead}
	a.reader = backward{side: m.target, to: m.target.End, size: nearby}
	source := backward{side: m.source, floor: a.from, to: last.src + 1, size: nearby}
	var parts []*offsetsync.Map // newest first; as maps, spans take a fraction of the memory
	for !a.exhausted {
		chunk, err := source.next(ctx, chunkOffsets)
		if err != nil {
			return nil, err
		}
		if len(chunk) == 0 {
			break
		}
		a.chunk, a.newer, a.lowest, a.known = chunk, a.chunk, nil, nil
		spans, err := a.mapChunk(ctx)
		if err != nil {
			return nil, err
		}
		part := new(offsetsync.Map)
		for _, s := range slices.Backward(spans) {
			if err := part.Append(s); err != nil {
				return nil, fmt.Errorf("map %s: %w", m.source.Part, err)
			}
		}
		if len(spans) > 0 {
			parts = append(parts, part)
		}
	}
	return a.join(parts, last)
}

func (a *aligner) join(parts []*offsetsync.Map, last pair) (*offsetsync.Map, error) {
	src, dst := last.src+1, a.target.End
	if len(parts) > 0 {
		src, dst = parts[len(parts)-1].Start()
	}
	if !a.exhausted {
		src = min(src, max(a.from, a.source.Start))
	} else if a.expectsAll() {
		src = min(src, a.source.Start)
	}
	all := offsetsync.NewMap(src, dst)
	for _, part := range slices.Backward(parts) {
		for s := range part.Spans() {
			if err := all.Append(s); err != nil {
				return nil, fmt.Errorf("map %s: %w", a.source.Part, err)
			}
		}
	}
	return all, all.SetEnd(last.src+1, a.target.End)
}

// mapChunk returns the spans of the current chunk, newest first.
func (a *aligner) mapChunk(ctx context.Context) (spans []model.Span, _ error) {
	for i, s := range slices.Backward(a.chunk) {
		if s.aborted {
			continue
		}
		if err := a.load(ctx, s); err != nil {
			return nil, err
		}
		if a.exhausted {
			a.noteOlder(Range{a.source.Start, s.offset + 1})
			break
		}
		present, err := a.present(ctx, i)
		if err != nil {
			return nil, err
		}
		if !present {
			if a.req.Compacted {
				a.absent++
			} else {
				a.notes.add(Note{Kind: Missing, Source: Range{s.offset, s.offset + 1}, Records: 1})
			}
			continue
		}
		dst, err := a.passTo(ctx, s)
		if err != nil {
			return nil, err
		}
		if n := len(spans) - 1; n >= 0 && spans[n].Src == s.offset+1 && spans[n].Dst == dst+1 {
			spans[n] = model.Span{Src: s.offset, Dst: dst, N: spans[n].N + 1}
		} else {
			spans = append(spans, model.Span{Src: s.offset, Dst: dst, N: 1})
		}
	}
	return spans, nil
}

// expectsAll reports whether nothing explains a source record that is older than the target's first one.
func (a *aligner) expectsAll() bool {
	return a.req.FromStart && a.target.Start == 0 && !a.req.Compacted
}

// noteOlder notes the source offsets before the target's first record. They are not read, so each counts as a record.
func (a *aligner) noteOlder(r Range) {
	switch {
	case a.expectsAll():
		a.notes.add(Note{Kind: Missing, Source: r, Records: r.To - r.From})
	case !a.req.Compacted:
		a.notes.add(Note{Kind: Older, Source: r})
	}
}

// load reads more of the target if nothing is left, but not much more than the source has left to map from s down.
func (a *aligner) load(ctx context.Context, s entry) (err error) {
	if len(a.loaded) == 0 {
		a.loaded, err = a.reader.next(ctx, max(s.offset-a.from+1, chunkRecords/16))
		a.exhausted = len(a.loaded) == 0
	}
	return err
}

// present reports whether the ith record of the chunk has a copy among the target records that were not passed yet.
func (a *aligner) present(ctx context.Context, i int) (bool, error) {
	want := a.chunk[i].fingerprint
	if a.lowest == nil {
		for _, t := range slices.Backward(a.loaded) {
			if t.fingerprint == want {
				return true, nil
			}
		}
		if err := a.survey(ctx, a.chunk[:i+1]); err != nil {
			return false, err
		}
	}
	at := a.lowest[want]
	return at >= 0 && at <= a.loaded[len(a.loaded)-1].offset, nil
}

// survey fills lowest for the given source records. It reads the target backward, without passing anything, until it has seen
// them all in order or no further one can come.
func (a *aligner) survey(ctx context.Context, wanted []entry) error {
	wanted = slices.DeleteFunc(slices.Clone(wanted), func(e entry) bool { return e.aborted })
	a.lowest = make(map[uint64]int64, len(wanted))
	for _, s := range wanted {
		a.lowest[s.fingerprint] = -1
	}
	floor, err := a.target.lowestPossible(ctx, wanted)
	if err != nil {
		return err
	}
	reader := a.reader
	reader.floor = floor
	older, err := a.olderRecords(ctx)
	for chunk := a.loaded; err == nil && len(chunk) > 0; chunk, err = reader.next(ctx, chunkOffsets) {
		for _, t := range slices.Backward(chunk) {
			if _, ok := a.lowest[t.fingerprint]; ok {
				a.lowest[t.fingerprint] = t.offset
			} else if older[t.fingerprint] {
				return nil
			}
			if n := len(wanted) - 1; wanted[n].fingerprint == t.fingerprint {
				if wanted = wanted[:n]; n == 0 {
					return nil
				}
			}
		}
	}
	return err
}

// olderRecords returns some source records before the chunk, if a topic is compacted. There every chunk lacks records, and
// timestamps that are out of order would make each survey read the entire target. A survey ends at a copy of an older record.
func (a *aligner) olderRecords(ctx context.Context) (map[uint64]bool, error) {
	older := make(map[uint64]bool)
	if !a.req.Compacted {
		return older, nil
	}
	es, err := a.source.before(ctx, a.chunk[0].offset, nearby)
	for _, e := range es {
		older[e.fingerprint] = true
	}
	return older, err
}

// passTo passes target records up to and including the copy of s, and returns its offset. The others become notes.
func (a *aligner) passTo(ctx context.Context, s entry) (int64, error) {
	var passed unmapped
	for {
		if err := a.load(ctx, s); err != nil {
			return 0, err
		}
		if a.exhausted {
			return 0, fmt.Errorf("the copy of source offset %d was deleted from %s during the comparison; try again", s.offset, a.target.Part)
		}
		t := a.loaded[len(a.loaded)-1]
		a.loaded = a.loaded[:len(a.loaded)-1]
		if t.fingerprint == s.fingerprint {
			return t.offset, a.explain(ctx, passed, s.offset+1)
		}
		passed.add(t)
	}
}
