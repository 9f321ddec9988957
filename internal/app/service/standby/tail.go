package standby

import (
	"lockstep/failover"
	"lockstep/internal/feature/linkstate"
)

// Tail returns what the state topic says of the records that a link's failovers have left on the old source.
func Tail(s *failover.Standby, splitBrain bool) linkstate.Tail {
	state := s.State()
	t := state.Tail()
	t.SplitBrain = splitBrain
	if state.Whole != nil {
		loss, counted := s.Differences.Loss(state.Whole.ID)
		t.Transactional = s.Seen.TransactionalTopics()
		t.Risks = loss.Risks
		t.Counted = counted
	}
	return t
}
