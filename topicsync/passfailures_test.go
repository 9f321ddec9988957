package topicsync

import (
	"testing"
	"time"

	"lockstep/internal/base/grace"
	"lockstep/topicsync/drift"
)

//lockstep:race
func TestPassFailures_HoldsBackOnlyShortTransientOnes(t *testing.T) {
	t.Parallel()
	ok, refused := drift.Outcome{Condition: drift.OK}, drift.Outcome{Condition: drift.Unreachable, Why: "connection refused"}
	denied := drift.Outcome{Condition: drift.Partly, Why: "not authorized", Remedy: "grant ALTER"}
	failures, last, start := make(passFailures), Report{}, time.Now()
	for i, step := range []struct {
		after       time.Duration
		found, want drift.Outcome
	}{
		{0, ok, ok}, {time.Second, refused, ok}, {2 * time.Second, ok, ok},
		{grace.Period, refused, ok}, {2*grace.Period - 1, refused, ok}, {2 * grace.Period, refused, refused},
		{3 * grace.Period, ok, ok}, {4 * grace.Period, denied, denied},
	} {
		now := Report{At: start.Add(step.after), Outcomes: map[drift.Kind]drift.Outcome{drift.Config: step.found}}
		failures.suppressTransient(last, now)
		if got := now.Outcomes[drift.Config]; got.Why != step.want.Why || failures.pending() != (got.Why != step.found.Why) {
			t.Errorf("step %d: %+v, pending %t", i, got, failures.pending())
		}
		last = now
	}
}
