package validate

import (
	"context"
	"log/slog"
	"slices"

	"lockstep/config"
	"lockstep/internal/app/service/standby"
	kinds "lockstep/internal/base/finding"
	"lockstep/internal/model"
)

// verdictChecks returns the failover verdict of a link that has run, as checks of validate. A "no" is a warning: running
// the link is often its remedy, and a start that depends on validate must not be blocked by it.
func verdictChecks(ctx context.Context, cfg *config.Config, p *pair, log *slog.Logger) []finding {
	link := p.link.Name
	o := standby.NewOffline(ctx, cfg, log)
	defer o.Close()
	what := "link " + link + " failover"
	plan, err := (&standby.Runner{Offline: o}).PlanFailover(ctx, link, model.FailoverOptions{})
	if err != nil {
		return []finding{{What: what, Result: resultWarning, Detail: "not judged: " + err.Error()}}
	}
	var out []finding
	if slices.ContainsFunc(plan.Findings, func(f model.Finding) bool { return f.Kind == kinds.FailedOver.Name || f.Reason == kinds.LinkState }) {
		return nil // the link has nothing left to fail over
	}
	if plan.Safe == "yes" {
		out = append(out, finding{What: what, Result: resultOK, Detail: "safe: yes", main: true})
	}
	stale := slices.ContainsFunc(plan.Findings, func(f model.Finding) bool { return f.Kind == kinds.CutStale.Name })
	if t := plan.Transactions; t != nil && t.Cut != nil && t.Cut.Whole && !stale { // otherwise there is a finding
		out = append(out, finding{What: "link " + link + " cut", Result: resultOK, Detail: t.Cut.Summary, main: true})
	}
	for _, f := range plan.Findings {
		switch {
		case kinds.Named(f.Kind).AtFailover, f.Kind == kinds.MarkersDelivered.Name && p.warnedOfMarkers:
		case f.Level == model.LevelUnsafe:
			out = append(out, finding{What: what, Result: resultWarning, Detail: "safe: no: " + f.Detail, Remedy: f.Remedy})
		case f.Level == model.LevelWarning:
			out = append(out, finding{What: what, Result: resultWarning, Detail: f.Detail, Remedy: f.Remedy})
		case f.Kind == kinds.ReplicasMissing.Name:
			out = append(out, finding{What: "link " + link + " replicas", Result: resultWarning, Detail: f.Detail, Remedy: f.Remedy})
		}
	}
	return out
}
