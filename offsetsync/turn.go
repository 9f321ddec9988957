package offsetsync

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"

	"lockstep/internal/model"
)

// Turned describes a lane of the reverse link that a failback sets up. Its source was the forward lane's target. It starts
// with the inverse of the forward lane's map, so it can translate the offsets of all records that the forward lane copied.
type Turned struct {
	Lane     model.Lane
	Identity model.Identity
	// Forth is the forward lane's map; nil if the target holds none of the source's records.
	Forth *Map
	// At is the cursor to resume at: the next source offset, and the target's log end offset.
	At    model.Cursor
	Prior *Prior // source records from At.Src on that the target already has; nil if none
	// Anew is as in Opening: the target is emptied, and the source copied from At.Src on.
	Anew bool
	// Recreated is as in Opening: the lane's stored state belongs to an earlier topic.
	Recreated bool
	// ShiftCause is why the forward lane was shifted, if it preserved offsets and was.
	ShiftCause model.ShiftCause
	// KeptBelow is as in Opening.
	KeptBelow int64
	// TargetStart is the target's log start offset. An earlier rebuild still applies below it; the records from there on may be
	// those of applications.
	TargetStart int64
}

const (
	// lanesPerChunk lanes are reversed together, and each write has up to spansPerWrite spans of each lane.
	lanesPerChunk = 500
	spansPerWrite = 2000
)

// FailbackOwner is the prefix of the owner of a term in which a failback reverses lanes.
const FailbackOwner = "failback/"

// ErrForestalled means that a competing opening was stored first: another process is working on the lane.
var ErrForestalled = errors.New("another start of the lane was stored first")

// Turn reverses lanes for a failback. It stores up to two openings for each: one that holds the inverted forward map, and one
// at the cursor to resume at. Nothing is copied in term t; the next worker takes a newer term. A lane that has copied before
// keeps its map if the forward map agrees with it, and only later spans are added. Turn may be repeated with the same lanes
// after an error or a crash, and skips the work that is already stored.
func (s *Store) Turn(ctx context.Context, t model.Term, lanes []Turned) error {
	for chunk := range slices.Chunk(lanes, lanesPerChunk) {
		if err := s.reverseLanes(ctx, t, chunk); err != nil {
			return fmt.Errorf("reverse lanes: %w", err)
		}
	}
	return nil
}

func (s *Store) reverseLanes(ctx context.Context, t model.Term, lanes []Turned) error {
	var mapOpenings, resumeOpenings []Opening
	var todo []Turned
	walks := make(map[model.Lane]*spanWalk)
	defer func() {
		for _, walk := range walks {
			walk.stop()
		}
	}()
	for _, l := range lanes {
		st, found := s.view.Lane(l.Lane)
		if found && l.isDone(st, t) {
			continue
		}
		todo = append(todo, l)
		if walk, ok := newInverseWalk(l, st, found); ok {
			walks[l.Lane] = walk
			mapOpenings = append(mapOpenings, s.nextOpening(l, t, walk.cursor))
		}
	}
	if err := s.openAll(ctx, mapOpenings); err != nil {
		return err
	}
	if err := s.writeSpans(ctx, walks); err != nil {
		return err
	}
	for _, l := range todo {
		// The count restarts at 0: no batch has a sequence number from the opening that holds the map.
		resume := s.nextOpening(l, t, model.Cursor{Src: l.At.Src, Dst: l.At.Dst, SrcEpoch: -1})
		resume.Prior = l.Prior.withEarlier(resume.Prior, l.At.Src)
		resume.Anew = l.Anew
		resume.ShiftCause = l.ShiftCause
		resume.KeptBelow = l.KeptBelow
		if !l.Anew {
			resume.Unmapped = l.Forth.inverseUnmapped()
			resume.Late = l.Forth.inversePrior()
			resume.ShiftedBelow = l.Forth.reorderedEqualFrom()
		}
		if f := l.Forth; f != nil && !l.Anew && (f.rules != 0 || f.rulesFrom > 0) { // the forward lane applied rules, so the earlier records may differ
			resume.RulesFrom = l.At.Src
		}
		if walk := walks[l.Lane]; walk != nil {
			resume.Recreated = false // already set in the opening that holds the map
			resume.Closed.Cursor = model.Cursor{Src: l.At.Src, Dst: l.At.Dst, Count: walk.cursor.Count, SrcEpoch: -1}
		}
		resumeOpenings = append(resumeOpenings, resume)
	}
	if err := s.openAll(ctx, resumeOpenings); err != nil {
		return err
	}
	for _, l := range todo {
		s.Forget(l.Lane)
	}
	return nil
}

// isDone reports whether the owner of t has already reversed the lane.
func (l Turned) isDone(st LaneState, t model.Term) bool {
	o := st.Opening
	atResumeCursor := o.Origin.Src == l.At.Src && o.Origin.Dst == l.At.Dst && o.Origin.Count == 0
	return o.Term.Owner == t.Owner && atResumeCursor && o.Anew == l.Anew && st.Fault == nil
}

// nextOpening returns the successor of the lane's newest opening in the view, or the lane's first opening.
func (s *Store) nextOpening(l Turned, t model.Term, at model.Cursor) Opening {
	o := s.view.First(Opening{Lane: l.Lane, Term: t, Identity: l.Identity, Origin: at, Recreated: l.Recreated})
	if st, ok := s.view.Lane(l.Lane); ok {
		o.N = st.Opening.N + 1
		o.Prev = st.Opening.Nonce
		o.Closed = &Closed{Cursor: st.Cursor}
		o.EmptiedBelow = min(o.stillEmptied(st.Opening), l.TargetStart)
		if _, same := mergeIdentity(st.Opening.Identity, l.Identity); same && !l.Anew && !l.Recreated {
			o.Prior = st.Opening.Prior
		}
	}
	return o
}

// openAll is Open, but fails with ErrForestalled unless every opening is valid.
func (s *Store) openAll(ctx context.Context, openings []Opening) error {
	if len(openings) == 0 {
		return nil
	}
	won, err := s.Open(ctx, openings)
	if err != nil {
		return err
	}
	if i := slices.Index(won, false); i >= 0 {
		return &LaneError{openings[i].Lane, ErrForestalled}
	}
	return nil
}

// writeSpans writes maps as the plans and landings of their openings, some spans of each at a time.
func (s *Store) writeSpans(ctx context.Context, lanes map[model.Lane]*spanWalk) error {
	for {
		adds := make(map[model.Lane]PlanAdd)
		var progress []Progress
		for l, walk := range lanes {
			if jumps, landings := walk.nextEntries(spansPerWrite); len(jumps) > 0 {
				n := s.openingNumber(l)
				adds[l] = PlanAdd{Opening: n, Jumps: jumps}
				progress = append(progress, Progress{Lane: l, Opening: n, Cursor: walk.cursor, Landings: landings})
			}
		}
		if len(adds) == 0 {
			return nil
		}
		if err := s.Plan(ctx, adds); err != nil {
			return err
		}
		if err := s.Save(ctx, progress); err != nil {
			return err
		}
	}
}

// spanWalk converts a map's spans to plan and landing entries, a portion at a time.
type spanWalk struct {
	peeked *model.Span // pulled from next, but not converted yet
	next   func() (model.Span, bool)
	stop   func()
	cursor model.Cursor // after the last converted span
}

// newInverseWalk returns a walk over the inverted forward spans that the lane's own map lacks, or false if there are none. The
// walk is empty if it only has to end the lane's own map.
func newInverseWalk(l Turned, st LaneState, found bool) (*spanWalk, bool) {
	if l.Forth == nil || l.Anew {
		return nil, false
	}
	var known *Map
	if _, same := mergeIdentity(st.Opening.Identity, l.Identity); found && same && !st.Opening.Anew && !l.Recreated {
		known = st.Map
	}
	from := l.Forth.firstUnknownSrc(known)
	next, stop := iter.Pull(l.Forth.inverseSpans(from, l.At.Src))
	if first, ok := next(); ok {
		return &spanWalk{peeked: &first, next: next, stop: stop, cursor: model.Cursor{Src: first.Src, Dst: first.Dst, SrcEpoch: -1}}, true
	}
	stop()
	// A rebuild has emptied the source of the known records, and has copied none of them back.
	start := l.Forth.start
	if from == 0 && known != nil && start.Dst <= l.At.Src && known.Records(start.Src, known.end.Dst) > 0 {
		return &spanWalk{next: next, stop: stop, cursor: model.Cursor{Src: start.Dst, Dst: start.Src, SrcEpoch: -1}}, true
	}
	return nil, false
}

// nextEntries converts up to n spans.
func (w *spanWalk) nextEntries(n int) (jumps []model.Jump, landings []model.Landing) {
	for len(jumps) < n {
		s, ok := w.nextSpan()
		if !ok {
			break
		}
		jumps = append(jumps, model.Jump{Count: w.cursor.Count, Src: s.Src})
		landings = append(landings, model.Landing{Count: w.cursor.Count, Dst: s.Dst})
		w.cursor.Src, w.cursor.Dst = spanEnd(s)
		w.cursor.Count += s.N
	}
	return jumps, landings
}

func (w *spanWalk) nextSpan() (model.Span, bool) {
	if s := w.peeked; s != nil {
		w.peeked = nil
		return *s, true
	}
	return w.next()
}

// firstUnknownSrc returns the source offset of m after the last record of known, a map in the opposite direction. Unless both
// maps agree on that record it returns 0, so that all of m is inverted.
func (m *Map) firstUnknownSrc(known *Map) int64 {
	if known == nil {
		return 0
	}
	last, ok := known.Newest(known.end.Src - 1)
	if !ok {
		return 0
	}
	at, _ := m.find(last.Dst, bySrc)
	if d := last.Dst - at.Src; d < at.N && at.Dst+d == last.Src {
		return last.Dst + 1
	}
	return 0
}

// inverseSpans yields the records at or after source offset from and below target offset to, with source and target swapped.
func (m *Map) inverseSpans(from, to int64) iter.Seq[model.Span] {
	return func(yield func(model.Span) bool) {
		for s := range m.Spans() {
			if d := from - s.Src; d > 0 {
				s = model.Span{Src: s.Src + d, Dst: s.Dst + d, N: s.N - d}
			}
			s.N = min(s.N, to-s.Dst)
			if s.N > 0 && !yield(model.Span{Src: s.Dst, Dst: s.Src, N: s.N}) {
				return
			}
		}
	}
}
