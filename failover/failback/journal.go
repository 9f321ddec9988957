package failback

import (
	"lockstep/failover"
	"lockstep/internal/model"
)

// The names of the lists that a failback stores with its run in the journal. They hold what a resumed run cannot observe
// again, because its own steps have changed the clusters.
const (
	keptFenced      = "barred"    // the topics to which the run adds a deny ACL
	keptDivergences = "stands"    // where each lane's two logs diverge, once writes to the old source had stopped
	keptExport      = "export"    // the offset at which the export of uncopied records starts in the tail topic
	keptLeft        = "left"      // the differences of each lane, once they were exported
	keptAttempts    = "appending" // the producer ids under which the run appends records; see appendAttempt
)

func (j *job) cursorsAtFailover() map[model.Lane]failover.Frozen {
	return j.Forth.Journal.FrozenIn(j.Forth.Link.Name, j.state)
}

// loadDivergences restores where each lane's logs diverged when writes to the old source had stopped (StepQuiet). A newer
// measurement may be wrong, because later steps append and delete records.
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
