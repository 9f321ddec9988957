package api

import (
	"cmp"
	"slices"

	"lockstep/internal/model"
)

// worstLanes is how many lanes an overview lists for a link.
const worstLanes = 10

// compareWorst puts stopped lanes first, then those with unknown lag, then the others by lag, and closed lanes last.
func compareWorst(a, b *Lane) int {
	if c := cmp.Or(cmp.Compare(a.rank(), b.rank()), cmp.Compare(orZero(b.LagSeconds), orZero(a.LagSeconds)), cmp.Compare(orZero(b.LagRecords), orZero(a.LagRecords))); c != 0 {
		return c
	}
	return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
}

func (l *Lane) rank() int {
	switch {
	case l.State == string(model.StateStopped):
		return 0
	case l.State == string(model.StateClosed):
		return 3
	case l.LagRecords == nil:
		return 1
	}
	return 2
}

func orZero[N int64 | float64](n *N) N {
	if n == nil {
		return 0
	}
	return *n
}

// WorstLanes returns the lanes that an overview lists, the worst first. It does not sort the others.
func WorstLanes(lanes []Lane) []Lane {
	worst := make([]*Lane, 0, worstLanes+1)
	for i := range lanes {
		l := &lanes[i]
		if len(worst) == worstLanes && compareWorst(l, worst[worstLanes-1]) >= 0 {
			continue
		}
		at, _ := slices.BinarySearchFunc(worst, l, compareWorst)
		worst = slices.Insert(worst, at, l)
		worst = worst[:min(len(worst), worstLanes)]
	}
	return values(worst)
}

func values(lanes []*Lane) []Lane {
	out := make([]Lane, len(lanes))
	for i, l := range lanes {
		out[i] = *l
	}
	return out
}
