package restore

import (
	"testing"
	"time"

	"lockstep/internal/feature/archive"
)

//lockstep:race
func TestPlanTransactions_AnOldCutNeedsAChoice(t *testing.T) {
	t.Parallel()
	now := time.Now()
	for _, c := range []struct {
		age   time.Duration
		mode  string
		whole bool
		lacks int
	}{{time.Minute, "", true, 0}, {time.Hour, "", true, 2}, {time.Hour, "whole", true, 0}, {time.Hour, "all", false, 1}} {
		r := &Restore{o: Options{Transactions: c.mode},
			state: &archive.State{Head: archive.Head{Time: now, Transactions: &archive.Transactions{CutIn: now, CutAt: now.Add(-c.age)}}}}
		r.state.Topics = map[string]archive.Topic{"slow": {Runs: []archive.RunID{1}, Configs: map[string]string{}}}
		r.state.Open = map[archive.RunID]archive.OpenTransaction{1: {Since: now.Add(-c.age)}}
		if _, err := r.selectCommit(t.Context(), targetState{}); err != nil {
			t.Fatal(err)
		}
		r.Plan.Topics = []Topic{{Name: "slow"}}
		r.planLacks(nil, time.Time{})
		r.planTransactions(t.Context(), nil)
		if r.Plan.Transactions.Whole != c.whole || len(r.Plan.Lacks) != c.lacks {
			t.Errorf("%+v: %+v, lacks %q", c, r.Plan.Transactions, r.Plan.Lacks)
		}
	}
}
