package archive

import (
	"math"
	"slices"
	"time"

	"lockstep/internal/base/xslices"
)

// doubts has the pauses that clock has left out and that later commits have not confirmed. A pause is confirmed once the commits'
// times have advanced by its length again. So a wrong clock costs nothing unless it stays wrong for as long as it is off.
//
// A confirmed pause is not added to clock: the states that were stored since its end would age by it too, also for 0.5.0.
type doubts struct {
	Pauses []doubt `json:"pauses,omitempty"`
	// Settled is the commit of clock.Settled, and SettledAt its own time. They are zero if that was before these doubts began.
	Settled   int64     `json:"settled,omitempty"`
	SettledAt time.Time `json:"settled_at,omitzero"`
}

// doubt is what clock has left out of the pause before a commit.
type doubt struct {
	Commit  int64         `json:"commit"`
	End     time.Time     `json:"end"`
	Length  time.Duration `json:"length_ns"`
	Doubted time.Duration `json:"doubted_ns"` // clock.Doubted at that commit
}

// unknownLength makes one doubt of all the pauses up to a commit, for a state that does not list them.
const unknownLength = time.Duration(math.MaxInt64)

// applyDoubts follows a step of the clock, which had left out doubted before it.
func (s *State) applyDoubts(previous time.Time, doubted time.Duration, settled bool) {
	if s.KeepFor == 0 {
		s.Doubts = nil
		return
	}
	var d doubts
	if s.Doubts != nil {
		d = *s.Doubts
	} else if !previous.IsZero() {
		d.Pauses = []doubt{{Commit: s.Number - 1, End: previous, Length: unknownLength, Doubted: doubted}}
	}
	d.Pauses = xslices.Filter(d.Pauses, func(p doubt) bool { return p.Commit > s.Kept.After && s.Time.Sub(p.End) < p.Length })
	if length := s.Clock.Doubted - doubted; length > 0 {
		d.Pauses = append(d.Pauses, doubt{Commit: s.Number, End: s.Time, Length: length, Doubted: s.Clock.Doubted})
	}
	if settled {
		d.Settled = s.Number
		d.SettledAt = s.Time
	}
	s.Doubts = &d
}

// age returns how long before the settled commit an earlier state was, without the pauses that are still in doubt.
func (s *State) age(earlier *State) time.Duration {
	counted, d := s.settledTime().Sub(earlier.expiryTime()), s.Doubts
	mayBeBehind := slices.ContainsFunc(earlier.SetBack, func(step ClockStep) bool { return step.From.After(earlier.Time) })
	if d == nil || d.Settled <= earlier.Number || mayBeBehind {
		return counted
	}
	confirmed := d.SettledAt.Sub(earlier.Time)
	for _, p := range d.Pauses {
		length := max(min(p.Length, p.Doubted-earlier.Clock.Doubted), 0)
		if earlier.Number < p.Commit && p.Commit <= d.Settled && s.Time.Sub(p.End) < length {
			confirmed -= length
		}
	}
	return max(counted, confirmed)
}
