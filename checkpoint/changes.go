package checkpoint

import (
	"maps"
	"slices"
)

// Wanting reports whether a group in this state needs an operator, or shows that something is wrong.
func (s State) Wanting() bool {
	switch s {
	case StateTypeConflict, StateMovedOnTarget, StateExistsOnTarget, StateSuspectSource, StateLaneHeld, StateTargetUnreadable,
		StateSourceUnreadable, StateNotAuthorized:
		return true
	default:
		return false
	}
}

// CommittedOnTarget reports whether another client has committed the group's offsets on the target. On a staging link that
// needs no operator.
func (s State) CommittedOnTarget() bool { return s == StateMovedOnTarget || s == StateExistsOnTarget }

// stateChanges collects, for the log, the groups that entered or left a state that needs an operator (State.Wanting).
type stateChanges struct {
	entered   map[State][]string // by new state
	recovered []string           // no longer need an operator
}

// add records a group's transition. was is "" for a new group.
func (c *stateChanges) add(group string, was, is State) {
	switch {
	case is == was:
	case is.Wanting():
		if c.entered == nil {
			c.entered = make(map[State][]string)
		}
		c.entered[is] = append(c.entered[is], group)
	case was.Wanting():
		c.recovered = append(c.recovered, group)
	}
}

// maxLoggedGroups is how many groups a log line names.
const maxLoggedGroups = 5

func sampleGroups(groups []string) []string {
	slices.Sort(groups)
	return groups[:min(len(groups), maxLoggedGroups)]
}

// logStateChanges logs one line per state, however many groups entered it.
func (s *Syncer) logStateChanges(c stateChanges) {
	for _, state := range slices.SortedFunc(maps.Keys(c.entered), State.Compare) {
		if s.opt.Staging && state.CommittedOnTarget() {
			continue
		}
		groups := c.entered[state]
		s.log.Warn("groups are not in sync", "state", string(state), "count", len(groups), "groups", sampleGroups(groups),
			"remedy", "lockstep groups list --state "+string(state)+" shows details")
	}
	if len(c.recovered) > 0 {
		s.log.Info("groups are no longer blocked from syncing", "count", len(c.recovered), "groups", sampleGroups(c.recovered))
	}
}
