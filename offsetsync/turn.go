package offsetsync

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"

	"lockstep/internal/model"
)

// Turned is a lane of a link that copies back what another link copied here: its source was the other one's target. All that
// the other one copied is known to it from the beginning, since its map is the other one's, read backwards.
type Turned struct {
	Lane     model.Lane
	Identity model.Identity
	// Forth is the other lane's map; nil when nothing on the target is of the source.
	Forth *Map
	// At is where the copy goes on: the next source offset, and the end of the target's log.
	At    model.Cursor
	Prior *Prior
	// Anew is as in Opening: the target is emptied, and the source copied from At.Src on.
	Anew bool
	// Recreated is as in Opening: what the lane had stored is about another topic.
	Recreated bool
}

const (
	// lanesPerChunk is how many lanes are turned together, and spansPerWrite how many spans of each are written at a time.
	lanesPerChunk = 500
	spansPerWrite = 2000
)

// FailbackOwner is the prefix of the owner of a term in which a failback turns lanes.
const FailbackOwner = "failback/"

// ErrForestalled says that another opening came first: somebody else works on the lane.
var ErrForestalled = errors.New("another start of the lane was stored first")

// Turn stores where the records of lanes stand, from the other direction, and where the copy goes on. Nothing is copied in
// term t; whoever opens a lane next takes a newer one. Lanes that had copied before keep what they know, and only what lies
// behind is added. Turn may be repeated after an error or a death, with the same lanes: what is stored is not stored again.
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
		// Its records are counted anew: no batch bears a number of the map's opening, and none ever will.
		resume := s.nextOpening(l, t, model.Cursor{Src: l.At.Src, Dst: l.At.Dst, SrcEpoch: -1})
		resume.Prior, resume.Anew = l.Prior.withEarlier(resume.Prior, l.At.Src), l.Anew
		if !l.Anew {
			resume.Unmapped = l.Forth.inverseUnmapped()
		}
		if f := l.Forth; f != nil && !l.Anew && (f.rules != 0 || f.rulesFrom > 0) { // the other direction changed its copies
			resume.RulesFrom = l.At.Src
		}
		if walk := walks[l.Lane]; walk != nil {
			resume.Recreated = false // the opening with the map says it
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

// isDone reports whether a lane was turned already, by the same owner of terms.
func (l Turned) isDone(st LaneState, t model.Term) bool {
	o := st.Opening
	return o.Term.Owner == t.Owner && o.Origin.Src == l.At.Src && o.Origin.Dst == l.At.Dst && o.Origin.Count == 0 && o.Anew == l.Anew && st.Fault == nil
}

// nextOpening is the next opening of a lane, as the view shows it.
func (s *Store) nextOpening(l Turned, t model.Term, at model.Cursor) Opening {
	o := s.view.First(Opening{Lane: l.Lane, Term: t, Identity: l.Identity, Origin: at, Recreated: l.Recreated})
	if st, ok := s.view.Lane(l.Lane); ok {
		o.N = st.Opening.N + 1
		o.Prev = st.Opening.Nonce
		o.Closed = &Closed{Cursor: st.Cursor}
		if _, same := mergeIdentity(st.Opening.Identity, l.Identity); same && !l.Anew && !l.Recreated {
			o.Prior = st.Opening.Prior
		}
	}
	return o
}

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

// spanWalk goes through the spans of a map that is being stored.
type spanWalk struct {
	peeked *model.Span // taken from next already, and not walked through yet
	next   func() (model.Span, bool)
	stop   func()
	cursor model.Cursor // behind what was walked through
}

// newInverseWalk begins where the other lane's map tells more than is known already. It reports false when it tells nothing.
func newInverseWalk(l Turned, st LaneState, found bool) (*spanWalk, bool) {
	if l.Forth == nil || l.Anew {
		return nil, false
	}
	var known *Map
	if _, same := mergeIdentity(st.Opening.Identity, l.Identity); found && same && !st.Opening.Anew && !l.Recreated {
		known = st.Map
	}
	next, stop := iter.Pull(l.Forth.inverseSpans(l.Forth.firstUnknownSrc(known), l.At.Src))
	first, ok := next()
	if !ok {
		stop()
		return nil, false
	}
	return &spanWalk{peeked: &first, next: next, stop: stop, cursor: model.Cursor{Src: first.Src, Dst: first.Dst, SrcEpoch: -1}}, true
}

// nextEntries returns up to n spans as entries of a plan and of landings.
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

// firstUnknownSrc returns the source offset of m from on which it tells more than have, which goes the other way: behind the last
// record of have, if that is the same in both, and else all of it.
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

// inverseSpans yields the records from source offset from on, up to but not including target offset to, as seen from the target:
// each span's source is the map's target, and the other way round.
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
