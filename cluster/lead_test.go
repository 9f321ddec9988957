package cluster

import (
	"testing"

	"lockstep/cluster/assign"
	"lockstep/internal/model"
)

// Moves for balance are noted also where others come before them, so that lanes do not move for balance again at once.
func TestSorted_BalanceBehindADrain(t *testing.T) {
	t.Parallel()
	lane := func(p int32) model.Lane { return model.Lane{Link: "dr", Topic: "orders", Partition: p} }
	moves := []assign.Move{
		{Lane: lane(0), To: "n1", Reason: assign.Lost},
		{Lane: lane(1), From: "n2", To: "n1", Planned: true, Reason: assign.Drain},
		{Lane: lane(2), From: "n3", To: "n1", Planned: true, Reason: assign.Balance},
	}
	for _, c := range []struct {
		moves         []assign.Move
		mayBalance    bool
		atOnce, later int
		balances      bool
	}{{moves, true, 1, 2, true}, {moves, false, 1, 1, false}, {moves[:2], true, 1, 1, false}, {nil, true, 0, 0, false}} {
		atOnce, later, balances := splitMoves(c.moves, map[model.Lane]uint64{lane(1): 7}, c.mayBalance)
		if len(atOnce) != c.atOnce || len(later) != c.later || balances != c.balances {
			t.Errorf("%d moves, balance allowed: %v: %d at once, %d later, balances: %v", len(c.moves), c.mayBalance, len(atOnce), len(later), balances)
		}
		if len(later) > 0 && (later[0].Epoch != 7 || later[0].Why != WhyDrain) {
			t.Errorf("the planned move is %+v", later[0])
		}
	}
}
