package failover

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"lockstep/internal/base/failpoint"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
)

// Action is one step of a run. Do must be idempotent, because a resumed run repeats an interrupted step from its start.
type Action struct {
	Name    string
	Does    string // describes the step in the plan
	Lanes   int    // how many lanes the step covers, for the plan
	CanUndo bool   // the run can still be aborted after this step has started
	// Once says that a resumed run does not repeat this step once it is done, even if it repeats an earlier step.
	Once bool
	Do   func(ctx context.Context, run *model.FailoverRun) (Result, error)
	Undo func(ctx context.Context, run *model.FailoverRun) error // nil where there is nothing to undo
}

// Result is the outcome of a step that did not fail.
type Result struct {
	Detail string
	// Left describes the work that remains for a resumed run; "" if the step is complete.
	Left string
	// Skipped says that there was nothing to do.
	Skipped bool
}

// Steps returns the plan's lines for actions.
func Steps(actions []Action) []model.FailoverStep {
	return xslices.Map(actions, func(a Action) model.FailoverStep {
		return model.FailoverStep{Name: a.Name, Does: a.Does, Lanes: a.Lanes, CanUndo: a.CanUndo}
	})
}

// Runner executes and undoes the steps of a run.
type Runner struct {
	Log *slog.Logger
	// Changed is called whenever a step begins or ends. Optional.
	Changed func(model.FailoverRun)
}

// Run executes the steps in order, from the first that is not done, and stores the run before and after each. The run's plan
// must have a step for each action. A failed step ends the run, and a partly done one does not. The error is that of the step,
// or says that the run was taken over or interrupted. The returned run shows the progress in every case.
func (r *Runner) Run(ctx context.Context, h *Hold, run model.FailoverRun, actions []Action) (model.FailoverRun, error) {
	run.State = model.RunRunning
	run.Host = Host()
	run.Ended = time.Time{}
	repeatRest := false // later steps build on earlier ones, so they run again after any step that does
	partly := false
	for _, a := range actions {
		s := run.Step(a.Name)
		if s == nil {
			return run, fmt.Errorf("run %s has no step %q: it was started by another release of lockstep", run.ID, a.Name)
		}
		if done := s.State == model.RunDone || s.State == model.RunSkipped; done && (!repeatRest || a.Once) {
			continue
		}
		repeatRest = true
		err := r.runStep(ctx, h, &run, s, a)
		if err != nil {
			return run, r.finish(ctx, h, &run, err)
		}
		partly = partly || s.State == model.RunPartly
	}
	run.State = model.RunDone
	if partly {
		run.State = model.RunPartly
	}
	return run, r.finish(ctx, h, &run, nil)
}

func (r *Runner) runStep(ctx context.Context, h *Hold, run *model.FailoverRun, s *model.FailoverStep, a Action) error {
	was := *s
	s.State = model.RunRunning
	s.Began = time.Now()
	s.Ended = time.Time{}
	s.Detail = ""
	s.Warning = ""
	if err := r.save(ctx, h, run); err != nil {
		*s = was // the step has not started
		return err
	}
	failpoint.Pass("failover_" + a.Name)
	res, err := a.Do(ctx, run)
	failpoint.Pass("failover_after_" + a.Name)
	s.Ended = time.Now()
	s.Detail = res.Detail
	switch {
	case errors.Is(err, ErrNotBegun) && was.State == model.RunWaiting:
		s.State = model.RunWaiting
		s.Began = time.Time{}
		s.Ended = time.Time{}
		s.Detail = err.Error()
		return fmt.Errorf("step %s: %w", a.Name, err)
	case err != nil:
		s.State, s.Detail = model.RunFailed, err.Error()
		if ctx.Err() != nil {
			s.State = model.RunInterrupted
			err = context.Cause(ctx)
		}
		return fmt.Errorf("step %s: %w", a.Name, err)
	case res.Left != "":
		s.State, s.Detail = model.RunPartly, res.Left
	case res.Skipped:
		s.State = model.RunSkipped
	default:
		s.State = model.RunDone
	}
	return r.save(ctx, h, run)
}

// saveTimeout bounds storing a run's final state, which happens even after its context is cancelled.
const saveTimeout = 10 * time.Second

// finish stores the run's final state, unless the run was taken over. It returns err, joined with any error of that write.
func (r *Runner) finish(ctx context.Context, h *Hold, run *model.FailoverRun, err error) error {
	run.Ended = time.Now()
	switch {
	case err == nil:
	case ctx.Err() != nil:
		run.State = model.RunInterrupted
	default:
		run.State = model.RunFailed
	}
	if errors.Is(err, ErrTaken) {
		return err
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), saveTimeout)
	defer cancel()
	return errors.Join(err, r.save(ctx, h, run))
}

func (r *Runner) save(ctx context.Context, h *Hold, run *model.FailoverRun) error {
	if r.Changed != nil {
		r.Changed(*run)
	}
	return h.Save(ctx, *run)
}

// ErrNotBegun is wrapped by the error of a step that has changed nothing. The run can still be aborted as if that step had not
// started.
var ErrNotBegun = errors.New("the step changed nothing")

// ErrFinal is wrapped by the error of Abort when a step that cannot be undone has started.
var ErrFinal = errors.New("the run can no longer be undone")

// Abort undoes a run's steps, the last one first. Once a step that cannot be undone has started, it undoes nothing and returns
// [ErrFinal].
func (r *Runner) Abort(ctx context.Context, h *Hold, run model.FailoverRun, actions []Action) (model.FailoverRun, error) {
	for _, a := range actions {
		if !a.CanUndo && run.Started(a.Name) && run.Step(a.Name).State != model.RunSkipped {
			return run, fmt.Errorf("run %s: step %s was started: %w", run.ID, a.Name, ErrFinal)
		}
	}
	for _, a := range slices.Backward(actions) {
		s := run.Step(a.Name)
		if a.Undo == nil || !run.Started(a.Name) || s.State == model.RunAborted && s.Warning == "" {
			continue
		}
		before := *s
		s.Warning = "" // an Undo sets one if it has to be repeated
		if err := a.Undo(ctx, &run); err != nil {
			*s = before
			return run, errors.Join(fmt.Errorf("undo step %s: %w", a.Name, err), h.Save(ctx, run))
		}
		s.State = model.RunAborted
		if err := r.save(ctx, h, &run); err != nil {
			return run, err
		}
	}
	run.State = model.RunAborted
	run.Ended = time.Now()
	for i, s := range run.Plan.Steps {
		if s.State == model.RunRunning { // the step's process died or lost the lease, and the step has no Undo
			run.Plan.Steps[i].State = model.RunAborted
		}
	}
	return run, r.save(ctx, h, &run)
}
