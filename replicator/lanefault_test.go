package replicator

import (
	"testing"

	"lockstep/internal/model"
)

// A batch that lands ends a fault on the target. These lanes may have none for days.
//
//lockstep:race
func TestLane_RecoversWithoutABatch(t *testing.T) {
	t.Parallel()
	storePlan := func(l *lane) {
		l.plan.pending = []model.Jump{{Src: 105}}
		l.planStored(l.takePlan())
	}
	passGap := func(l *lane) { l.passGap(1, 105) }
	passCheck := func(l *lane) { l.m.mirrors.finishCheck(l, l.expectedTail(), 1, nil) }
	for name, c := range map[string]struct {
		fault   model.Reason
		queued  bool // a batch waits to be sent
		succeed func(*lane)
		want    model.State
	}{
		"its plan is stored":             {model.ReasonStateTopic, false, storePlan, model.StateCopying},
		"its gap is stored":              {model.ReasonStateTopic, false, passGap, model.StateCopying},
		"its log is checked":             {model.ReasonLeaderUnavailable, false, passCheck, model.StateCopying},
		"a batch has yet to land":        {model.ReasonLeaderUnavailable, true, passCheck, model.StateRetrying},
		"a plan shows no leader":         {model.ReasonLeaderUnavailable, false, storePlan, model.StateRetrying},
		"a check shows no state topic":   {model.ReasonStateTopic, false, passCheck, model.StateRetrying},
		"a check shows no schema either": {model.ReasonRegistry, false, passCheck, model.StateRetrying},
	} {
		m, l, pass := clocked(t)
		l.clearFaultLocked(m.now())
		if c.queued {
			feed(t, l, 100, 1)
		}
		l.noteFault(c.fault, "it fails")
		pass(retryingAfter)
		l.checkOverdue(m.now())
		c.succeed(l)
		l.checkOverdue(m.now())
		if got := l.status(m.now()); got.State != c.want {
			t.Errorf("%s: the lane is %s %s, want %s", name, got.State, got.Reason, c.want)
		}
	}
}
