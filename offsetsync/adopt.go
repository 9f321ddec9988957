package offsetsync

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"

	"lockstep/internal/model"
)

// Adoption records that a lane took over a target partition that another program, such as MirrorMaker 2, had filled.
type Adoption struct {
	// To is the target offset below which the other program wrote.
	To int64 `json:"to"`
	// Groups is nil if it would list no group.
	Groups *AdoptedGroups `json:"groups,omitempty"`
}

// AdoptedGroups lists the exceptions to the rule that group sync moves the offsets that the other program committed forward,
// and never back. Groups have their names on the target.
type AdoptedGroups struct {
	// Rewound has, by group, a committed target offset that is a MirrorMaker 2 checkpoint and is ahead of the group's translated
	// source offset. Group sync may move it back.
	Rewound map[string]int64 `json:"rewound,omitempty"`
	// Kept are the groups whose offset is no such checkpoint, and so counts as a consumer's own commit.
	Kept []string `json:"kept,omitempty"`
}

// AdoptedGroups returns the zero value for a lane that was not adopted.
func (m *Map) AdoptedGroups() AdoptedGroups {
	if m.adoption == nil || m.adoption.Groups == nil {
		return AdoptedGroups{}
	}
	return *m.adoption.Groups
}

func (l *lane) adopted() bool { return l.started() && l.newest().Adoption != nil }

// Holes returns the ranges that the other program did not copy and the source still has; srcStart is the source's log start
// offset. Ranges below the map's start are left to [LaneState.Head].
func (s LaneState) Holes(srcStart int64) []model.Gap {
	if s.Opening.Adoption == nil || s.Map == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(s.Gaps), func(g model.Gap) bool {
		return g.Reason != model.GapMissing || g.To <= srcStart || g.To < s.Map.start.Src
	})
}

// Unmapped describes copies that the target holds before the map's start: those of source offsets [SrcFrom, SrcTo), from
// target offset DstFrom on. Their individual offsets are unknown.
type Unmapped struct {
	SrcFrom int64 `json:"src_from"`
	SrcTo   int64 `json:"src_to"`
	DstFrom int64 `json:"dst_from"`
}

// AdoptedTo returns the target offset below which another program wrote. It reports false for a lane that was not adopted.
func (m *Map) AdoptedTo() (int64, bool) {
	if m.adoption == nil {
		return 0, false
	}
	return m.adoption.To, true
}

// HasUnmapped reports whether the target holds copies before the map's start.
func (m *Map) HasUnmapped() bool { return m.unmapped != nil }

// Unmapped reports whether t is for an offset before the map's start while the target holds unmapped copies. t then points to
// the first of those copies, so that a consumer reads records again and skips none.
func (m *Map) Unmapped(t Translation) bool { return t.Kind == BeforeStart && m.unmapped != nil }

// remaining returns the copies that are left when the target's log start offset is dst, or nil. The copies end at target offset end.
func (u *Unmapped) remaining(dst, end int64) *Unmapped {
	switch {
	case u == nil || dst >= end:
		return nil
	case dst <= u.DstFrom:
		return u
	}
	return &Unmapped{u.SrcFrom, u.SrcTo, dst}
}

// inverseUnmapped returns the unmapped copies with source and target swapped, or nil if there are none.
func (m *Map) inverseUnmapped() *Unmapped {
	if m == nil || m.unmapped == nil || m.unmapped.SrcFrom >= m.start.Src {
		return nil
	}
	return &Unmapped{SrcFrom: m.unmapped.DstFrom, SrcTo: m.Translate(m.start.Src).Offset, DstFrom: m.unmapped.SrcFrom}
}

// inherit carries Adoption, Unmapped, Late, PadTo, ShiftedBelow, KeptBelow, TurnedStart and, unless the rules changed, RulesFrom over
// from the previous opening. A failback resets TurnedStart. Nothing is inherited after a rebuild, or if either topic was recreated.
func (o *Opening) inherit(prev Opening) {
	if _, same := mergeIdentity(prev.Identity, o.Identity); !same || o.Anew || o.Recreated {
		return
	}
	if o.Rules != prev.Rules {
		o.RulesFrom = o.Origin.Src
	}
	o.RulesFrom = max(o.RulesFrom, min(prev.RulesFrom, o.Origin.Src)) // the origin moves back if the source's log was truncated
	o.PadTo = prev.PadTo
	o.ShiftedBelow = max(o.ShiftedBelow, prev.ShiftedBelow)
	o.KeptBelow = max(o.KeptBelow, prev.KeptBelow)
	if strings.HasPrefix(o.Term.Owner, FailoverOwner) || strings.HasPrefix(o.Term.Owner, DiscardOwner) { // it copies nothing
		o.HeldFrom = prev.HeldFrom
	}
	if o.HeldFrom != nil && prev.HeldFrom != nil {
		o.HeldFrom = new(min(*o.HeldFrom, *prev.HeldFrom))
	}
	if o.Adoption == nil {
		o.Adoption = prev.Adoption
	}
	if o.Unmapped == nil {
		o.Unmapped = prev.Unmapped
	}
	if o.Late == nil {
		o.Late = prev.Late
	}
	if o.TurnedStart == nil && !strings.HasPrefix(o.Term.Owner, FailbackOwner) {
		o.TurnedStart = prev.TurnedStart
	}
}

// First numbers o as the first opening of a lane without state (View.Lane reports false). If an unfinished adoption or
// Store.Retire has left a provisional opening, o becomes its successor.
func (v *View) First(o Opening) Opening {
	o.N = 1
	o.Prev = ""
	o.Closed = nil
	if st, ok := v.storedLane(o.Lane); ok && st.Opening.Provisional {
		o.N, o.Prev = st.Opening.N+1, st.Opening.Nonce
	}
	return o
}

// IsProvisional reports whether the lane's newest opening is the provisional one with this nonce.
func (v *View) IsProvisional(l model.Lane, nonce string) bool {
	st, ok := v.storedLane(l)
	return ok && st.Opening.Provisional && st.Opening.Nonce == nonce
}

// Adopt stores the map of what another program copied, in a provisional opening. The lane has no state until the returned
// opening is stored too, so a map that was stored in part is never used. The caller adds the term, and may raise the origin's
// target offset. unmapped may be nil.
func (s *Store) Adopt(ctx context.Context, l model.Lane, ident model.Identity, m *Map, unmapped *Unmapped) (Opening, error) {
	start := model.Cursor{Src: m.start.Src, Dst: m.start.Dst, SrcEpoch: -1}
	first := s.view.First(Opening{Lane: l, Identity: ident, Origin: start, Provisional: true})
	if err := s.openAll(ctx, []Opening{first}); err != nil {
		return Opening{}, fmt.Errorf("store the offset map: %w", err)
	}
	defer s.Forget(l)
	st, _ := s.view.storedLane(l)
	if st.Opening.N != first.N {
		return Opening{}, fmt.Errorf("store the offset map: %w", &LaneError{l, ErrForestalled})
	}
	w := &spanWalk{cursor: start}
	w.next, w.stop = iter.Pull(m.recordSpans())
	defer w.stop()
	if err := s.writeSpans(ctx, map[model.Lane]*spanWalk{l: w}); err != nil {
		return Opening{}, fmt.Errorf("store the offset map: %w", err)
	}
	if err := s.view.Barrier(ctx); err != nil { // the caller's Store.Open takes Closed.PlanN and LandN from the view
		return Opening{}, fmt.Errorf("read the offset map back: %w", err)
	}
	end := model.Cursor{Src: m.end.Src, Dst: m.end.Dst, SrcEpoch: -1}
	closed := end
	closed.Count = w.cursor.Count
	return Opening{Lane: l, N: first.N + 1, Prev: st.Opening.Nonce, Identity: ident, Origin: end, Closed: &Closed{Cursor: closed},
		Adoption: &Adoption{To: end.Dst}, Unmapped: unmapped}, nil
}

// recordSpans yields the spans without the marks.
func (m *Map) recordSpans() iter.Seq[model.Span] {
	return func(yield func(model.Span) bool) {
		for s := range m.Spans() {
			if s.N > 0 && !yield(s) {
				return
			}
		}
	}
}
