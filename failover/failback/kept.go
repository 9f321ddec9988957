package failback

import (
	"lockstep/failover"
	"lockstep/internal/model"
)

// What a failback keeps with its run, besides what the failover before it has kept.
const (
	keptFenced    = "barred"    // topics that the run keeps writers from
	keptStands    = "stands"    // where each lane stood when the old source was at rest
	keptExport    = "export"    // where the exported tail begins in its topic
	keptAppending = "appending" // see appending
)

// frozen is where lanes stood when the failover began.
func (j *job) frozen() map[model.Lane]failover.Frozen {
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

// settled makes the lanes stand as they did when the run found the old source at rest.
func (j *job) settled(run *model.FailoverRun) error {
	all, err := failover.KeptOf[stand](j.Forth.Journal, run.ID, keptStands)
	if err != nil {
		return err
	}
	of := make(map[model.Lane]stand, len(all))
	for _, s := range all {
		of[model.Lane{Link: j.Forth.Link.Name, Topic: s.T, Partition: s.P}] = s
	}
	for _, l := range j.p.lanes {
		if s, ok := of[l.Lane]; ok {
			l.stand = s
		}
	}
	return nil
}
