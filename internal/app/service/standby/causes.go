package standby

import (
	"context"
	"errors"
	"slices"

	"lockstep/api"
	"lockstep/config"
	"lockstep/failover"
	"lockstep/internal/app/service/diagnosis"
	"lockstep/internal/base/finding"
	"lockstep/internal/base/waiting"
	"lockstep/internal/feature/linkstate"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
)

// withCauses returns a copy of a job's plan, with its diagnosed causes unless the run is resumed. Causes are shown but not stored.
func (r *Runner) withCauses(ctx context.Context, job *failover.Job) model.FailoverPlan {
	plan, s := job.Plan, job.Standby
	switch {
	case job.Unfinished != nil:
	case plan.Kind != model.KindFailover:
		plan.Causes = diagnosis.OfSentences(plan)
	default:
		plan = withUnarchived(r.Offline.cfg, job)
		f := diagnosis.Facts{Findings: plan.Findings, Link: Configured(r.Offline.cfg, s.Link), Renames: Renames(s.Link), Run: s.State().Open}
		f.Link.Pauses = shownPauses(s.View, s.Journal)
		if slices.ContainsFunc(plan.Findings, func(f model.Finding) bool { return f.Kind == finding.FailedOver.Name }) {
			markFailedOver(ctx, &f.Link, s, job.Picture.Source == nil)
		}
		f.Tail = Tail(s, f.Link.Reason == api.SplitBrain)
		plan.Causes = diagnosis.OfFailover(f, job.Picture)
	}
	return plan
}

// markFailedOver gives a link the state that a running service shows between a failover of all its topics and the failback.
func markFailedOver(ctx context.Context, link *api.Link, s *failover.Standby, sourceUp bool) {
	state := s.State()
	if state.Phase != linkstate.FailedOver {
		return
	}
	link.State = api.LinkStateFailedOver
	link.Reason = string(model.ReasonFailedOver)
	link.Since = state.Stop.At
	if !sourceUp {
		return
	}
	w := failover.NewWatch(s.Src, s.View, s.Journal, link.Name)
	w.Ignores = state.Excludes
	if i, _ := w.Look(ctx, *state.Stop); i != nil { // the error is left to `failover status` to report
		link.Reason, link.Detail = api.SplitBrain, i.String()
	}
}

// Configured returns an api.Link with only the fields that come from the configuration.
func Configured(cfg *config.Config, l config.Link) api.Link {
	return api.Link{Name: l.Name, Source: l.Source, Target: l.Target, ReverseOf: l.ReverseOf, Staging: l.Staging(),
		SourceBrokers: cfg.Clusters[l.Source].Brokers, TargetBrokers: cfg.Clusters[l.Target].Brokers}
}

// TargetError says that a link's state cannot be read because its target does not respond, or rejects the login.
type TargetError struct {
	error
	Cause model.Cause
}

// Unwrap returns the error of the request.
func (e *TargetError) Unwrap() error { return e.error }

// targetError wraps the error of the first request to a target in a TargetError, if it is a failure to connect, a network
// error or a timeout.
func (o *Offline) targetError(ctx context.Context, l config.Link, err error) error {
	_, connect := errors.AsType[*kafka.ConnectError](err)
	_, gaveUp := errors.AsType[*waiting.LimitError](context.Cause(ctx))
	if _, reason := kafka.Classify(err); !connect && !gaveUp && reason != model.ReasonNetwork {
		return err
	}
	cause := diagnosis.Diagnose(diagnosis.Facts{Link: Configured(o.cfg, l), Target: &diagnosis.Outage{Err: err}})[0]
	cause.Detail = "" // err already has the detail
	return &TargetError{err, cause}
}

// Renames reports whether a link gives any mirror another name than its topic.
func Renames(l config.Link) bool { return l.TargetTopic("t") != "t" || len(l.Topics.Renames) > 0 }
