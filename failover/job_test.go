package failover

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"github.com/google/go-cmp/cmp"

	"lockstep/internal/model"
)

func TestJob_LeavesTheJournalsRunsUnchanged(t *testing.T) {
	t.Parallel()
	for name, carry := range map[string]func(*Job, context.Context, Request, func(model.FailoverRun)) (model.FailoverRun, error){
		"resume": (*Job).Run,
		"abort":  (*Job).Abort,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				l := &topic{}
				j := l.machine(t)
				actions := (&recorder{fail: map[string]error{"stop": errDead}}).actions()
				plan := model.FailoverPlan{Steps: Steps(actions), RPO: []model.TopicRisk{{Topic: "orders"}}, Groups: []model.GroupOutcome{{Group: "billing"}}}
				f := &Job{Plan: plan, Standby: &Standby{Journal: j}, Actions: func(*Hold) []Action { return actions }}
				if _, err := f.Run(t.Context(), Request{}, nil); !errors.Is(err, errDead) {
					t.Fatal(err)
				}
				shown, stored := j.Runs(), l.machine(t).Runs()
				open, _ := j.Open()
				f.Unfinished = &open
				actions[1].Do = func(_ context.Context, run *model.FailoverRun) (Result, error) {
					run.Plan.RPO[0].Records = new(int64)
					run.Plan.Groups[0].Again++
					return Result{}, nil
				}
				if _, err := carry(f, t.Context(), Request{}, nil); err != nil {
					t.Fatal(err)
				}
				if d := cmp.Diff(stored, shown); d != "" {
					t.Errorf("the run changed while a reader had it:\n%s", d)
				}
			})
		})
	}
}
