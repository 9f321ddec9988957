package failover

import (
	"context"
	"slices"

	"lockstep/internal/feature/linkstate"
	"lockstep/internal/model"
	"lockstep/offsetsync"
)

// A planned failover loses nothing because its stop follows its steps quiet and drain at once. If it is interrupted before its stop,
// the link keeps copying and producers may restart. So a resumed run repeats those steps. Without the source it cannot, and a run
// that had completed them continues as an unplanned one.

// hasStopped reports whether a run has stored its stop. Its step may have been interrupted before or after that.
func (s *Standby) hasStopped(run model.FailoverRun) bool {
	return run.Started(StepSeal) || slices.ContainsFunc(s.View.Stops(), func(x offsetsync.Stop) bool { return x.ID == run.ID })
}

// mustRedrain reports whether a planned run has found the source quiet, and has not stopped the link.
func (s *Standby) mustRedrain(run model.FailoverRun) bool {
	quiet := run.Step(StepQuiet)
	return run.Plan.Options.Planned && quiet != nil && quiet.State == model.RunDone && !s.hasStopped(run)
}

// becomeUnplanned observes the link again, as an unplanned failover does.
func (j *job) becomeUnplanned(ctx context.Context, scope linkstate.Scope) (err error) {
	j.opts.Planned = false
	j.observed, err = j.look(ctx, j.opts, scope)
	j.completes = j.observed.cut != nil
	return err
}

// replan replaces what an interruption has outdated. Another machine may have continued the run since the job was made.
func (j *job) replan(run *model.FailoverRun) {
	if !j.hasStopped(*run) {
		run.Plan.At = j.observed.At.UTC() // end offsets from before this time give only a minimum of the loss
	}
	if !j.mustRedrain(*run) {
		return
	}
	first := StepQuiet
	if !j.opts.Planned {
		first = StepFreeze
	}
	isFirst := func(s model.FailoverStep) bool { return s.Name == first }
	steps := Steps(j.actions(nil))
	steps = steps[slices.IndexFunc(steps, isFirst):]
	for i, s := range steps {
		steps[i].State = model.RunWaiting
		if s.Name == StepStop && run.Started(StepStop) { // its write may still arrive, so an abort must lift it
			steps[i].State = model.RunInterrupted
		}
	}
	run.Plan.Steps = slices.Concat(run.Plan.Steps[:slices.IndexFunc(run.Plan.Steps, isFirst)], steps)
	run.Plan.Options = j.opts
}

// warnIfUnplanned returns the warning of a run that has become unplanned, or "".
func (j *job) warnIfUnplanned(run *model.FailoverRun) string {
	if !j.drains || j.opts.Planned {
		return ""
	}
	return run.Warn(j.Src.Name() + " did not respond when the run was resumed, and may have taken records since the drain, so this continues as an unplanned failover")
}
