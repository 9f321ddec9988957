package recovery

import (
	"context"
	"slices"

	"lockstep/api"
	"lockstep/failover/failback"
	"lockstep/internal/base/finding"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/linkstate"
	"lockstep/internal/model"
)

// failbackLine returns the command that makes the old source the standby.
func (a *app) failbackLine(link string, rebuild bool) string {
	if rebuild {
		return a.Line("failback run", link, "--tail", failback.TailRebuild)
	}
	return a.Line("failback run", link)
}

// doubles says which records the --tail of a failback's plan doubles, or is "".
func doubles(p model.FailoverPlan) string {
	if i := slices.IndexFunc(p.Findings, func(f model.Finding) bool { return f.Reason == finding.Inexact }); i >= 0 {
		return p.Findings[i].Detail
	}
	return ""
}

// tailAfter returns what is known of the tail when a failover ends. A planned one has none, unless an earlier wave has left it.
func tailAfter(ctx context.Context, d api.FailoverKeeper, run model.FailoverRun) linkstate.Tail {
	t := linkstate.Tail{Failovers: []model.FailoverRun{run}}
	if run.Plan.Options.Planned && run.Plan.Transactions != nil {
		runs, _ := d.FailoverRuns(ctx, run.Plan.Link) // without them, the failback's plan still warns
		t.Failovers = xslices.Filter(runs, func(r model.FailoverRun) bool { return r.State != model.RunAborted && follower(r, runs) == nil })
	}
	return t
}

// advisesRebuild reports whether a service's causes of a link name a failback that rebuilds.
func advisesRebuild(l api.Link) bool {
	return slices.ContainsFunc(l.Causes, func(c model.Cause) bool {
		return slices.ContainsFunc(c.Next, func(s model.NextStep) bool { return s.Command == model.CmdFailbackRebuild.With(l.Name).Line })
	})
}
