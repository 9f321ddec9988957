package standby

import (
	"lockstep/api"
	"lockstep/failover"
	"lockstep/offsetsync"
)

// Pauses returns the link's pauses as they are shown.
func (s *State) Pauses() []api.Pause { return shownPauses(s.View, s.Runs) }

// shownPauses marks the topics that were failed over alone, until the rest of the link has followed.
func shownPauses(view *offsetsync.View, runs *failover.Journal) (out []api.Pause) {
	_, linkStopped := failover.LinkStop(view)
	for _, p := range view.Pauses() {
		if !linkStopped || !p.Final {
			out = append(out, api.Pause{Topic: p.Topic, By: p.By, Reason: p.Reason, At: p.At.UTC(), FailedOver: runs.IsWave(p)})
		}
	}
	return out
}
