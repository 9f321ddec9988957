package failover

import (
	"testing"

	"lockstep/checkpoint"
)

func TestJudge_ACommitThatAPauseHoldsBack(t *testing.T) {
	t.Parallel()
	onTarget := func(state checkpoint.State, offset int64) func(*Picture) {
		return func(p *Picture) {
			p.Running, p.Source = true, nil
			r := &p.Groups[0]
			r.State, r.Target, r.Again = state, offset, r.Translated-max(offset, 0)
		}
	}
	checkAccounts(t, map[string]accountCase{
		"lockstep's commit is ahead": {onTarget(checkpoint.StateSyncOff, 12), nil},
		"the target has no commit":   {onTarget(checkpoint.StateSyncOff, -1), nil},
		"another client's is ahead":  {onTarget(checkpoint.StateMovedOnTarget, 12), []string{"unsafe group_skips billing skips 7 records"}},
	})
}
