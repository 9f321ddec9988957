package restore

import (
	"testing"
	"time"

	"lockstep/internal/feature/archive"
)

func TestPlanTransactions_AnOldCutNeedsAChoice(t *testing.T) {
	t.Parallel()
	now := time.Now()
	for _, c := range []struct {
		age   time.Duration
		mode  string
		whole bool
		lacks int
	}{{time.Minute, "", true, 0}, {time.Hour, "", true, 1}, {time.Hour, "whole", true, 0}, {time.Hour, "all", false, 0}} {
		r := &Restore{o: Options{Transactions: c.mode},
			state: &archive.State{Head: archive.Head{Time: now, Transactions: &archive.Transactions{CutIn: now, CutAt: now.Add(-c.age)}}}}
		if _, err := r.selectCommit(t.Context(), targetState{}); err != nil {
			t.Fatal(err)
		}
		r.planTransactions(nil)
		if r.Plan.Transactions.Whole != c.whole || len(r.Plan.Lacks) != c.lacks {
			t.Errorf("%+v: %+v, lacks %q", c, r.Plan.Transactions, r.Plan.Lacks)
		}
	}
}
