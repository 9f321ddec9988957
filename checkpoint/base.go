package checkpoint

import (
	"slices"
	"time"

	"lockstep/internal/base/xslices"
)

const (
	// inFlightWindow is how long a commit of lockstep may take to arrive. Within it, an earlier offset in Base.Was still counts as
	// lockstep's own, so a commit that a frozen node or broker delayed is not taken for another client's.
	inFlightWindow = 10 * time.Minute
	// retryStoreInterval is how often an unchanged base is stored again while its commit is retried.
	retryStoreInterval = time.Minute
	// maxPriorLanded is how many of the newest prior commits are kept even if they were seen on the target. Of older ones, only
	// those that were not seen are kept, since they can still arrive.
	maxPriorLanded = 16
	// maxPriorInMemory bounds the prior commits in memory (ten minutes of passes), and maxPriorStored those in a record.
	maxPriorInMemory = 300
	maxPriorStored   = 8
)

// isOwnCommit reports whether lockstep may overwrite an offset found on the target as its own. Kafka does not record who
// committed, so the offset must equal the last commit (Next), a prior one within inFlightWindow, or the last entry of Was.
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

// priorCommits returns Was for the base that follows b, when next is to be committed and the target has onTarget (-1 for
// none). onTarget comes last, where it never ages out: the target still has it after a crash between storing and committing.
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

// prunePrior drops commits older than inFlightWindow, landed ones that are not among the newest keepLanded, and the oldest
// beyond limit. It changes was in place.
func prunePrior(was []Stamped, now time.Time, keepLanded, limit int) []Stamped {
	was = slices.DeleteFunc(was, func(s Stamped) bool { return now.Sub(s.At) >= inFlightWindow })
	old := len(was) - keepLanded
	i := -1
	was = slices.DeleteFunc(was, func(s Stamped) bool { i++; return i < old && s.Landed })
	return was[max(0, len(was)-limit):]
}

// priorToStore returns the part of b.Was that goes into the state topic: the last entry, which never ages out, and up to
// maxPriorStored others.
func priorToStore(b Base) []Stamped {
	n := len(b.Was)
	if n <= maxPriorStored+1 {
		return b.Was
	}
	out := prunePrior(slices.Clone(b.Was[:n-1]), b.At, maxPriorStored, maxPriorStored)
	return append(out, b.Was[n-1])
}

// mergePrior returns b.Was, extended by the commits of the earlier base a that may still be in flight.
func mergePrior(a, b Base, now time.Time) []Stamped {
	if a.DstGroup != b.DstGroup {
		return b.Was // a's commits went to another target group
	}
	known := func(off int64) bool {
		return off == b.Next || slices.ContainsFunc(b.Was, func(s Stamped) bool { return s.Offset == off })
	}
	older := xslices.Filter(append(slices.Clip(a.Was), Stamped{Offset: a.Next, At: a.At}), func(s Stamped) bool { return !known(s.Offset) })
	if older = prunePrior(older, now, maxPriorLanded, maxPriorInMemory); len(older) == 0 {
		return b.Was
	}
	return append(older, b.Was...)
}
