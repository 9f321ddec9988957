package ui

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"

	"lockstep/internal/model"
)

func skipStep(end func(*model.OrderStep)) model.OrderStep {
	s := model.OrderStep{Subject: "dr:orders/1", State: "stopped: too_large",
		Does: "goes on at source offset 10; the offsets 9 to 9 are left out and stand in the ledger afterwards", Leaves: 1, CanUndo: false}
	end(&s)
	return s
}

func isDone(s *model.OrderStep) { s.Done = true }

func isFailed(s *model.OrderStep) { s.Error = "no leader answers" }

// What is not done when the time is over fails with a time-out, whatever the step says.
func TestChange_NotDoneInTime(t *testing.T) {
	t.Parallel()
	steps := []model.OrderStep{skipStep(isFailed)}
	for late, want := range map[bool]int{true: ExitTimeout, false: ExitFailed} {
		if code := ExitCode(verdict(steps, late)); code != want {
			t.Errorf("late %v: exit code %d, want %d", late, code, want)
		}
	}
	if code := ExitCode(verdict(append(steps, skipStep(isDone)), true)); code != ExitPartial {
		t.Errorf("partly done, and late: exit code %d", code)
	}
}

//lockstep:race
func TestPlanTable_ManyStepsAreCounted(t *testing.T) {
	t.Parallel()
	steps := make([]model.OrderStep, 2000)
	for i := range steps {
		steps[i] = skipStep(isDone)
		steps[i].Subject = fmt.Sprintf("dr:orders/%d", i)
	}
	isFailed(&steps[1999])
	steps[1999].Done = false
	plan, result := planTable(steps, false), resultTable(steps)
	if len(plan.Rows) > MaxSteps*4 || plan.Rows[len(plan.Rows)-1][0] != "and 1,980 more" {
		t.Errorf("%d rows, the last %q", len(plan.Rows), plan.Rows[len(plan.Rows)-1])
	}
	want := [][]string{{"dr:orders/1999", "failed", "no leader answers"}, {"1999 in all", "done", ""}, {"1 in all", "failed", ""}}
	if d := cmp.Diff(want, result.Rows); d != "" {
		t.Errorf("-want +got\n%s", d)
	}
	if s := planSummary(steps); s != "2,000 steps\n2,000 source offsets will be skipped and recorded as a gap\n2,000 steps cannot be undone" {
		t.Error(s)
	}
}
