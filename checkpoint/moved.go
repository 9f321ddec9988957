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

// markMoved stops this pass of the group sync from syncing offsets in moved topics. It sets their lanes' Held, which says why
// an offset map must not be used, and overrides any other reason.
func (run *passRun) markMoved() {
	run.moved = run.syncer.moved()
	if len(run.moved) == 0 {
		return
	}
	run.cache.reusableLanes = nil // the next pass must not inherit these marks: a failover can be undone
	for k, lane := range run.lanes {
		if run.moved[k.Topic] {
			lane.Held = model.ReasonFailedOver
			run.setLane(k, lane)
		}
	}
}

// cancelMoved cancels the planned commits in moved topics, in place. A row is one group in one partition. The moved topics are
// read again, since a wave may have started after markMoved.
func (run *passRun) cancelMoved(rows []Row) []Row {
	moved := run.syncer.moved()
	for i := range rows {
		if moved[rows[i].Topic] {
			rows[i].cancelCommit(StateFailedOver, failedOverDetail)
		}
	}
	return rows
}
