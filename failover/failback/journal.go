package failback

import (
	"lockstep/failover"
	"lockstep/internal/model"
)

// The names of the lists that a failback stores with its run in the journal.
const (
	keptFenced      = "barred"    // the topics to which the run adds a deny ACL
	keptDivergences = "stands"    // each lane's divergence, once the old source was quiet
	keptExport      = "export"    // the tail topic's end offset before the export
	keptAttempts    = "appending" // see appendAttempt
)

// cursorsAtFailover returns each lane's cursor and source end offset as its failover recorded them, just before the stop.
func (j *job) cursorsAtFailover() map[model.Lane]failover.Frozen {
	out := make(map[model.Lane]failover.Frozen)
	for _, s := range j.Forth.View.Stops() {
		if s.Lifted {
			continue
		}
		for id, f := range j.Forth.Journal.Frozen(j.Forth.Link.Name, s.ID) {
			if was, ok := out[id]; !ok || f.Dst < was.Dst { // a wave may have failed the topic over earlier
				out[id] = f
			}
		}
	}
	return out
}

// loadDivergences replaces the lanes' measured divergences with those that the quiet step stored.
func (j *job) loadDivergences(run *model.FailoverRun) error {
	all, err := failover.KeptOf[divergence](j.Forth.Journal, run.ID, keptDivergences)
	if err != nil {
		return err
	}
	byLane := make(map[model.Lane]divergence, len(all))
	for _, s := range all {
		byLane[model.Lane{Link: j.Forth.Link.Name, Topic: s.T, Partition: s.P}] = s
	}
	for _, l := range j.observed.lanes {
		if s, ok := byLane[l.Lane]; ok {
			l.divergence = s
		}
	}
	return nil
}
