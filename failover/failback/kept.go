package failback

import (
	"lockstep/failover"
	"lockstep/internal/model"
)

// What a failback keeps with its run, besides what the failover before it has kept.
const (
	keptFenced      = "barred"    // topics that the run keeps writers from
	keptDivergences = "stands"    // where each lane stood when the old source was at rest
	keptExport      = "export"    // where the exported tail begins in its topic
	keptAttempts    = "appending" // see appending
)

// cursorsAtFailover is where lanes stood when the failover began.
func (j *job) cursorsAtFailover() map[model.Lane]failover.Frozen {
	out := make(map[model.Lane]failover.Frozen)
	for _, s := range j.Forth.View.Stops() {
		if s.Lifted {
			continue
		}
		for id, f := range j.Forth.Journal.Frozen(j.Forth.Link.Name, s.ID) {
			if was, ok := out[id]; !ok || f.Dst < was.Dst { // its topic may have been failed over before the others
				out[id] = f
			}
		}
	}
	return out
}

// loadDivergences makes the lanes stand as they did when the run found the old source at rest.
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
