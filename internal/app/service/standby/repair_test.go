package standby

import (
	"testing"

	"lockstep/topicsync/configs"
	"lockstep/topicsync/drift"
)

//lockstep:race
func TestAddNeeds_OnlyRaisesMinISR(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		target, does       string
		state              drift.State
		unsynced, due, now bool
	}{
		"lower":               {target: "1", does: "set", state: drift.Pending, due: true, now: true},
		"lower, replicas lag": {target: "1", state: drift.Pending, due: true},
		"equal":               {target: "2", does: "set", state: drift.Pending},
		"higher":              {target: "3", does: "set", state: drift.Pending},
		"set by hand":         {target: "1", state: drift.Kept},
		"configs not synced":  {target: "1", does: "set", state: drift.Pending, unsynced: true},
	} {
		found := map[string]repairNeeds{"orders": {}}
		item := drift.Item{Kind: drift.Config, DstTopic: "orders", Name: configs.KeyMinISR, State: c.state, Wanted: new("2"), Target: &c.target, Does: c.does}
		addNeeds(found, []drift.Item{item}, !c.unsynced)
		if got := found["orders"]; got.minISRDue != c.due || (got.minISR != nil) != c.now {
			t.Errorf("%s: got %+v, want due %v, now %v", name, got, c.due, c.now)
		}
	}
}

func TestStateTopicNeeds_WaitsForInSyncReplicas(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		effective map[string]string
		inSync    int
		due, now  bool
	}{
		"enough in sync":  {effective: map[string]string{configs.KeyMinISR: "1"}, inSync: 2, due: true, now: true},
		"too few in sync": {effective: map[string]string{configs.KeyMinISR: "1"}, inSync: 1, due: true},
		"high enough":     {effective: map[string]string{configs.KeyMinISR: "2"}, inSync: 3},
		"not described":   {inSync: 3},
	} {
		if got := stateTopicNeeds("lockstep.dr.state", c.effective, 2, c.inSync); got.minISRDue != c.due || (got.minISR != nil) != c.now {
			t.Errorf("%s: got %+v, want due %v, now %v", name, got, c.due, c.now)
		}
	}
}
