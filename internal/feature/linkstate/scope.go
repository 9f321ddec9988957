package linkstate

import (
	"slices"

	"lockstep/internal/model"
)

// Scope is the source topics that a run changes, waits for and counts, with their partitions and the offsets committed in them. It
// lists what a run of the whole link leaves alone, so a topic that appears during the run is not left behind. The zero value has all
// topics, like the runs of releases that stored no scope.
type Scope struct {
	Topics   []string // of a wave or a restore
	Excluded []string // sorted
}

// ScopeOf returns the scope that a run has stored in its plan.
func ScopeOf(p model.FailoverPlan) Scope {
	return Scope{Topics: p.Options.Topics, Excluded: p.Excluded}
}

// Has reports whether a topic is in the scope.
func (s Scope) Has(topic string) bool {
	if len(s.Topics) > 0 {
		return slices.Contains(s.Topics, topic)
	}
	_, excluded := slices.BinarySearch(s.Excluded, topic)
	return !excluded
}
