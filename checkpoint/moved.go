package checkpoint

import (
	"lockstep/internal/base/ownership"
	"lockstep/internal/model"
)

// moved returns the topics whose committed offsets belong to the target.
func (s *Syncer) moved() ownership.Moved {
	if s.opt.Moved == nil {
		return nil
	}
	return s.opt.Moved()
}

// markMoved holds the lanes of moved topics as failed over, whatever else has happened to them.
func (a *attempt) markMoved() {
	a.moved = a.s.moved()
	if len(a.moved) == 0 {
		return
	}
	a.m.reusable = nil // a failover can be undone
	for k, lane := range a.lanes {
		if a.moved[k.Topic] {
			lane.Held = model.ReasonFailedOver
			a.setLane(k, lane)
		}
	}
}

// withoutMoved takes back the writes in topics that have moved since the rows were planned.
func (a *attempt) withoutMoved(rows []Row) []Row {
	moved := a.s.moved()
	for i := range rows {
		if moved[rows[i].Topic] {
			rows[i].hold(StateFailedOver, movedOver)
		}
	}
	return rows
}
