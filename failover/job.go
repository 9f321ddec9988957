package failover

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"

	"lockstep/internal/base/waiting"
	"lockstep/internal/feature/shifts"
	"lockstep/internal/model"
)

// Job is a run of any kind, such as a failover or a failback, that is ready to be started or resumed.
type Job struct {
	Plan    model.FailoverPlan
	Standby *Standby
	// Picture is the observed state that a failover was planned from; nil for a failback.
	Picture *Picture
	// Unfinished is the run that is resumed, nil for a new one.
	Unfinished *model.FailoverRun
	// Actions returns the steps. They use the lease to store their data with the run.
	Actions func(*Hold) []Action

	replan func(*model.FailoverRun) // changes a stored run before it is resumed; nil for none
}

// Unfinished returns the link's newest unfinished run. It fails if there is none, or if that run is of another kind.
func (s *Standby) Unfinished(ctx context.Context, kind model.FailoverKind) (model.FailoverRun, error) {
	if err := s.View.Barrier(ctx); err != nil {
		return model.FailoverRun{}, err
	}
	run, ok := s.Journal.Open()
	switch {
	case !ok:
		return run, fmt.Errorf("link %s has no unfinished run", s.Link.Name)
	case run.Plan.Kind != kind:
		return run, fmt.Errorf("run %s is a %s: lockstep %s resume %s", run.ID, run.Plan.Kind, run.Plan.Kind.Command(), s.Link.Name)
	}
	return run, nil
}

// Run starts or resumes the run, and calls changed whenever a step starts or ends. The returned run shows the progress, and
// can be resumed after an error. A resumed failover also resumes the link's other unfinished failovers, and returns one that
// is still unfinished, if any is.
func (f *Job) Run(ctx context.Context, r Request, changed func(model.FailoverRun)) (model.FailoverRun, error) {
	ctx = waiting.ShareTime(ctx)
	result, err := f.run(ctx, r, changed)
	if err != nil || f.Unfinished == nil || f.Plan.Kind != model.KindFailover {
		return result, err
	}
	for _, run := range f.Standby.Journal.unfinished() {
		if run.ID == f.Unfinished.ID || run.Plan.Kind != model.KindFailover {
			continue
		}
		earlier, err := f.Standby.JobOf(ctx, run)
		if err != nil {
			return run, err
		}
		if run, err = earlier.run(ctx, r, changed); err != nil {
			return run, err
		}
		if result.State.Over() && !run.State.Over() {
			result = run
		}
	}
	return result, nil
}

func (f *Job) run(ctx context.Context, r Request, changed func(model.FailoverRun)) (model.FailoverRun, error) {
	run := model.FailoverRun{ID: uuid.NewString()[:8], By: r.By, Reason: r.Reason, Began: time.Now().UTC(), Plan: f.Plan}
	if f.Unfinished != nil {
		run = *f.Unfinished
	} else {
		run.Plan.Offsets = shifts.Counts(run.Plan.Offsets)
		run.Plan.Findings = nil // their items can outgrow a record; Because and Notes keep the sentences
		for i := range run.Plan.Steps {
			run.Plan.Steps[i].State = model.RunWaiting
		}
	}
	journal := f.Standby.Journal
	ctx, hold, err := journal.Hold(ctx, run.ID, r.TakeOver)
	if err != nil && f.Unfinished == nil {
		return model.FailoverRun{}, err // nothing is stored that could be resumed
	} else if err != nil {
		return run, err
	}
	defer hold.Close(context.WithoutCancel(ctx))
	if open, ok := journal.Open(); ok && open.ID != run.ID && open.State != model.RunPartly { // a partly done run may never finish, so it blocks no other
		return run, &UnderwayError{open}
	}
	if now, ok := journal.Run(run.ID); ok {
		run = now
		switch run.State { // another process may have finished the run while this one waited for the lease
		case model.RunDone:
			return run, nil
		case model.RunAborted:
			return run, fmt.Errorf("run %s was aborted on %s", run.ID, run.Host)
		}
	}
	if f.replan != nil {
		f.replan(&run)
	}
	runner := Runner{Log: f.Standby.Log, Changed: changed}
	return runner.Run(ctx, hold, cloneRun(run), f.Actions(hold))
}

// Abort undoes the steps of the unfinished run, unless a step that cannot be undone has started.
func (f *Job) Abort(ctx context.Context, r Request, changed func(model.FailoverRun)) (model.FailoverRun, error) {
	ctx, hold, err := f.Standby.Journal.Hold(ctx, f.Unfinished.ID, r.TakeOver)
	if err != nil {
		return *f.Unfinished, err
	}
	defer hold.Close(context.WithoutCancel(ctx))
	run := *f.Unfinished
	if now, ok := f.Standby.Journal.Run(run.ID); ok {
		run = now // another machine may have sealed since
	}
	runner := Runner{Log: f.Standby.Log, Changed: changed}
	return runner.Abort(ctx, hold, cloneRun(run), f.Actions(hold))
}

// cloneRun copies the lists that the runner and its steps change. The journal shares its runs with all its readers.
func cloneRun(run model.FailoverRun) model.FailoverRun {
	run.Plan.Steps = slices.Clone(run.Plan.Steps)
	run.Plan.RPO = slices.Clone(run.Plan.RPO)
	run.Plan.Groups = slices.Clone(run.Plan.Groups)
	run.Unsealed = slices.Clone(run.Unsealed)
	return run
}
