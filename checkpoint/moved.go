package checkpoint

import (
	"lockstep/internal/base/ownership"
	"lockstep/internal/model"
)

// moved returns the topics that waves (partial failovers) have failed over. Their committed offsets belong to the target.
func (s *Syncer) moved() ownership.Moved {
	if s.opt.Moved == nil {
		return nil
	}
	return s.opt.Moved()
}

// markMoved holds the lanes of moved topics as failed over, whatever else has happened to them.
func (run *passRun) markMoved() {
	run.moved = run.syncer.moved()
	if len(run.moved) == 0 {
		return
	}
	run.cache.reusableLanes = nil // a failover can be undone
	for k, lane := range run.lanes {
		if run.moved[k.Topic] {
			lane.Held = model.ReasonFailedOver
			run.setLane(k, lane)
		}
	}
}

// cancelMoved cancels the commits in moved topics, which may have moved after the rows were planned. It changes rows in place.
func (run *passRun) cancelMoved(rows []Row) []Row {
	moved := run.syncer.moved()
	for i := range rows {
		if moved[rows[i].Topic] {
			rows[i].cancelCommit(StateFailedOver, failedOverDetail)
		}
	}
	return rows
}
