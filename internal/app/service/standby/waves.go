package standby

import (
	"lockstep/api"
	"lockstep/failover"
	"lockstep/offsetsync"
)

// Pauses returns the link's pauses as the API shows them.
func (s *State) Pauses() []api.Pause { return shownPauses(s.View, s.Runs) }

// shownPauses converts a link's pauses, and marks those of waves. Once the whole link is stopped, only operators' pauses are listed.
func shownPauses(view *offsetsync.View, runs *failover.Journal) (out []api.Pause) {
	_, linkStopped := failover.LinkStop(view)
	for _, p := range view.Pauses() {
		if !linkStopped || !p.Final {
			out = append(out, api.Pause{Topic: p.Topic, By: p.By, Reason: p.Reason, At: p.At.UTC(), FailedOver: runs.IsWave(p)})
		}
	}
	return out
}
