package checkpoint

import (
	"slices"
	"time"
)

const (
	// inFlightWindow is for how long a commit of lockstep may be on its way: a value that it wrote since then is still its
	// own when the target has it. So a leader that was frozen, or a broker that was, makes no stranger of us.
	inFlightWindow = 10 * time.Minute
	// retryStoreInterval is after which time a base is stored again that did not change, because its value is written again.
	retryStoreInterval = time.Minute
	// maxPriorLanded is how many values are remembered whether or not they were seen on the target; of older ones, only
	// those that were not can still arrive.
	maxPriorLanded = 16
	// maxPriorInMemory bounds what is remembered in memory, ten minutes of passes, and maxPriorStored what is stored.
	maxPriorInMemory = 300
	maxPriorStored   = 8
)

// isOwnCommit reports whether a value that the target has is lockstep's own.
func (b Base) isOwnCommit(offset int64, now time.Time) bool {
	if offset == b.Next {
		return true
	}
	for i, w := range b.Was {
		if w.Offset == offset && (i == len(b.Was)-1 || now.Sub(w.At) < inFlightWindow) {
			return true
		}
	}
	return false
}

// priorCommits returns the values that are to be remembered when next is decided upon while the target has theirs (-1: none).
// That one comes last and is never forgotten: after a crash between storing and writing it is what is found.
func (b Base) priorCommits(hasBase bool, next, onTarget int64, now time.Time) []Stamped {
	was := make([]Stamped, 0, min(len(b.Was), maxPriorLanded)+2)
	add := func(s Stamped) {
		if s.Offset != next && s.Offset != onTarget {
			was = append(was, s)
		}
	}
	for _, s := range b.Was {
		add(s)
	}
	if hasBase {
		add(Stamped{Offset: b.Next, At: b.At})
	}
	was = prunePrior(was, now, maxPriorLanded, maxPriorInMemory)
	if onTarget >= 0 && onTarget != next {
		was = append(was, Stamped{Offset: onTarget, At: now, Landed: true})
	}
	return was
}

// prunePrior leaves out values that are too old, those that have landed and are not among the newest, and the oldest if there
// are more than most.
func prunePrior(was []Stamped, now time.Time, keepLanded, limit int) []Stamped {
	was = slices.DeleteFunc(was, func(s Stamped) bool { return now.Sub(s.At) >= inFlightWindow })
	old := len(was) - keepLanded
	i := -1
	was = slices.DeleteFunc(was, func(s Stamped) bool { i++; return i < old && s.Landed })
	return was[max(0, len(was)-limit):]
}

// priorToStore returns those of a base's values that are worth storing. The value that the target had is the last of them.
func priorToStore(b Base) []Stamped {
	n := len(b.Was)
	if n <= maxPriorStored+1 {
		return b.Was
	}
	out := prunePrior(slices.Clone(b.Was[:n-1]), b.At, maxPriorStored, maxPriorStored)
	return append(out, b.Was[n-1])
}

// mergePrior returns what is to be remembered of two records of a position, of which b came later.
func mergePrior(a, b Base, now time.Time) []Stamped {
	if a.DstGroup != b.DstGroup {
		return b.Was // what was written into another group is of no use here
	}
	known := func(off int64) bool {
		return off == b.Next || slices.ContainsFunc(b.Was, func(s Stamped) bool { return s.Offset == off })
	}
	var older []Stamped
	for _, s := range append(slices.Clip(a.Was), Stamped{Offset: a.Next, At: a.At}) {
		if !known(s.Offset) {
			older = append(older, s)
		}
	}
	if older = prunePrior(older, now, maxPriorLanded, maxPriorInMemory); len(older) == 0 {
		return b.Was
	}
	return append(older, b.Was...)
}
