package failover

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"lockstep/internal/model"
)

// recorder makes actions that note when they are done and undone.
type recorder struct {
	did  []string
	left map[string]string // Result.Left, by step
	fail map[string]error
}

func (r *recorder) actions() []Action {
	out := []Action{{Name: "hook", CanUndo: true, Once: true}, {Name: "stop", CanUndo: true}, {Name: "seal"}, {Name: "groups"}}
	for i := range out {
		name := out[i].Name
		out[i].Do = func(context.Context, *model.FailoverRun) (Result, error) {
			r.did = append(r.did, name)
			return Result{Left: r.left[name]}, r.fail[name]
		}
		if out[i].CanUndo {
			out[i].Undo = func(context.Context, *model.FailoverRun) error {
				r.did = append(r.did, "undo "+name)
				return r.fail["undo "+name]
			}
		}
	}
	return out
}

// carry runs or aborts a run as a new process, which reads the journal from the start.
func (r *recorder) carry(t *testing.T, l *topic, abort bool) (model.FailoverRun, error) {
	t.Helper()
	j := l.machine(t)
	run, ok := j.Run("one")
	if !ok {
		run = aRun("one", r.actions())
	}
	ctx, h := hold(t, j, "one", false)
	defer h.Close(t.Context())
	runner := Runner{}
	if abort {
		return runner.Abort(ctx, h, run, r.actions())
	}
	return runner.Run(ctx, h, run, r.actions())
}

func TestRunner_ResumesWhereItStopped(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		recorder
		state model.RunState
		then  string // the second machine's steps, once the faults are fixed
	}{
		"all went well":         {state: model.RunDone},
		"the hook failed":       {recorder: recorder{fail: map[string]error{"hook": errDead}}, state: model.RunFailed, then: "hook stop seal groups"},
		"the stop failed":       {recorder: recorder{fail: map[string]error{"stop": errDead}}, state: model.RunFailed, then: "stop seal groups"},
		"the last one failed":   {recorder: recorder{fail: map[string]error{"groups": errDead}}, state: model.RunFailed, then: "groups"},
		"a seal was left":       {recorder: recorder{left: map[string]string{"seal": "1 of 2"}}, state: model.RunPartly, then: "seal groups"},
		"the last left a group": {recorder: recorder{left: map[string]string{"groups": "1 of 2"}}, state: model.RunPartly, then: "groups"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				l := &topic{}
				run, err := c.carry(t, l, false)
				if run.State != c.state || (err != nil) != (c.state == model.RunFailed) {
					t.Fatalf("the run is %s, with error %v", run.State, err)
				}
				if stored, _ := l.machine(t).Run("one"); stored.State != run.State {
					t.Errorf("the journal says %s of a run that is %s", stored.State, run.State)
				}
				again := recorder{}
				if run, err = again.carry(t, l, false); err != nil || run.State != model.RunDone {
					t.Errorf("resumed it is %s, with error %v", run.State, err)
				}
				if got := strings.Join(again.did, " "); got != c.then {
					t.Errorf("resumed it did %q, want %q", got, c.then)
				}
			})
		})
	}
}

//lockstep:race
func TestRunner_StopsWhenItCannotStore(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := &topic{}
		j := l.machine(t)
		ctx, h := hold(t, j, "one", false)
		defer h.Close(t.Context())
		l.breakWith(errors.New("the target is gone"))
		r := recorder{}
		run, err := (&Runner{}).Run(ctx, h, aRun("one", r.actions()), r.actions())
		if err == nil || len(r.did) > 0 {
			t.Errorf("without a journal it did %v, with error %v", r.did, err)
		}
		if s := run.Step("hook"); s.State == model.RunRunning {
			t.Errorf("a step that never began is %s", s.State)
		}
	})
}

//lockstep:race
func TestRunner_StepsOfAnotherRelease(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := &topic{}
		ctx, h := hold(t, l.machine(t), "one", false)
		defer h.Close(t.Context())
		r := recorder{}
		_, err := (&Runner{}).Run(ctx, h, aRun("one", r.actions()[1:]), r.actions())
		if err == nil || !strings.Contains(err.Error(), "another release") {
			t.Errorf("a step that the plan does not have: %v", err)
		}
	})
}

//lockstep:race
func TestRunner_AbortUndoesBackwardsWhatCanBeUndone(t *testing.T) {
	t.Parallel()
	for i, name := range []string{"hook", "stop", "seal", "groups"} {
		t.Run("stopped in "+name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				l := &topic{}
				r := recorder{fail: map[string]error{name: errDead}}
				if _, err := r.carry(t, l, false); !errors.Is(err, errDead) {
					t.Fatal(err)
				}
				r = recorder{}
				run, err := r.carry(t, l, true)
				if final := i >= 2; final {
					if !errors.Is(err, ErrFinal) || len(r.did) > 0 || run.State == model.RunAborted {
						t.Errorf("it is %s, undid %v, with error %v", run.State, r.did, err)
					}
					return
				}
				want := []string{"undo stop", "undo hook"}[1-i:]
				if err != nil || run.State != model.RunAborted || !slices.Equal(r.did, want) {
					t.Errorf("it is %s, undid %v, with error %v", run.State, r.did, err)
				}
			})
		})
	}
}

//lockstep:race
func TestRunner_AbortThatFailedGoesOn(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := &topic{}
		first := recorder{fail: map[string]error{"stop": errDead}}
		_, _ = first.carry(t, l, false)
		broken := recorder{fail: map[string]error{"undo hook": errDead}}
		if run, err := broken.carry(t, l, true); !errors.Is(err, errDead) || run.State == model.RunAborted {
			t.Fatalf("it is %s, with error %v", run.State, err)
		}
		rest := recorder{}
		run, err := rest.carry(t, l, true)
		if got := fmt.Sprint(rest.did); err != nil || run.State != model.RunAborted || got != "[undo hook]" {
			t.Errorf("it is %s, undid %s, with error %v", run.State, got, err)
		}
	})
}

// A process that read the run before another one sealed must not abort it.
func TestJob_AbortGoesByWhatTheJournalSaysNow(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := &topic{}
		early := recorder{fail: map[string]error{"stop": errDead}}
		run, _ := early.carry(t, l, false)
		later := recorder{fail: map[string]error{"groups": errDead}}
		_, _ = later.carry(t, l, false)
		undo := recorder{}
		j := Job{Standby: &Standby{Journal: l.machine(t)}, Unfinished: &run, Actions: func(*Hold) []Action { return undo.actions() }}
		if now, err := j.Abort(t.Context(), Request{}, nil); !errors.Is(err, ErrFinal) || len(undo.did) > 0 {
			t.Errorf("it undid %v, is %s, with error %v", undo.did, now.State, err)
		}
		done := recorder{}
		if _, err := done.carry(t, l, false); err != nil {
			t.Fatal(err)
		}
		again := recorder{}
		j = Job{Standby: &Standby{Journal: l.machine(t)}, Unfinished: &run, Actions: func(*Hold) []Action { return again.actions() }}
		if now, err := j.Run(t.Context(), Request{}, nil); err != nil || now.State != model.RunDone || len(again.did) > 0 {
			t.Errorf("a run that another machine has finished did %v, is %s, with error %v", again.did, now.State, err)
		}
	})
}

//lockstep:race
func TestRunner_AbortLeavesNoStepRunning(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := &topic{}
		j := l.machine(t)
		ctx, h := hold(t, j, "one", false)
		defer h.Close(t.Context())
		actions := []Action{{Name: StepQuiet, CanUndo: true}}
		run := aRun("one", actions)
		run.Step(StepQuiet).State = model.RunRunning // as a killed process left it
		if _, err := (&Runner{}).Abort(ctx, h, run, actions); err != nil {
			t.Fatal(err)
		}
		if stored, _ := l.machine(t).Run("one"); stored.Step(StepQuiet).State != model.RunAborted {
			t.Errorf("the step is stored as %s", stored.Step(StepQuiet).State)
		}
	})
}
