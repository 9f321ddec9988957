package standby

import (
	"context"
	"log/slog"
	"maps"
	"time"

	"lockstep/config"
	"lockstep/failover/drill"
	"lockstep/internal/feature/linkstate"
	"lockstep/internal/model"
	"lockstep/topicsync/drift"
)

// Drill rehearses a link's failover and stores the report in the state topic. It uses only the configuration and its own
// clients, so the command and the service's scheduled drills behave alike.
func Drill(ctx context.Context, cfg *config.Config, name string, o drill.Options, log *slog.Logger) (drill.Report, error) {
	off := NewOffline(ctx, cfg, log)
	defer off.Close()
	if err := RefuseStaging(cfg, name); err != nil {
		return drill.Report{}, err
	}
	state, err := off.Open(ctx, name)
	if err != nil {
		return drill.Report{}, err
	}
	link := state.Sinks.Apply(off.LinkConfig(name))
	now := state.LinkState(link)
	if r := now.Check(linkstate.RunDrill); r != nil {
		return drill.Report{}, model.Refused(r)
	}
	filter, err := link.SyncFilter()
	if err != nil {
		return drill.Report{}, err
	}
	src, err := off.clusters.Source(link)
	if err != nil {
		return drill.Report{}, err
	}
	o.Link = name
	o.Source = link.Source
	o.Target = link.Target
	o.NoGroups = !link.Groups.Sync || len(link.Groups.Include) == 0
	o.Copied = func(topic string) bool { return now.Topic(topic) == linkstate.Copied }
	o.StateRead = state.StateLog.Stats().Read
	sides := drill.NewSides(drill.SidesOptions{Link: name, Source: src, Target: state.Dst, View: state.View, Filter: filter, Uncommitted: link.Isolation == "read_uncommitted",
		Copied: o.Copied, Rules: off.rulesIfAny(link), Bases: state.Bases.All, Planned: func(ctx context.Context) (model.FailoverPlan, error) {
			return (&Runner{Offline: off}).PlanFailover(ctx, name, model.FailoverOptions{})
		},
		Promote: func(ctx context.Context) (map[drift.Kind]drift.Outcome, error) {
			return off.previewPromotion(ctx, name)
		}, Logger: log})
	r, err := drill.Run(ctx, sides, sides, o)
	if err != nil {
		return r, err
	}
	return r, state.Drills.Keep(ctx, r)
}

// previewPromotion returns the changes that a failover would make to the target's configs, ACLs and quotas, and the users that
// the target lacks. It changes nothing.
func (o *Offline) previewPromotion(ctx context.Context, name string) (map[drift.Kind]drift.Outcome, error) {
	_, k, err := o.inspectTopics(ctx, name)
	if err != nil {
		return nil, err
	}
	r, err := k.Order(ctx, drift.Order{DryRun: true, Promote: true})
	if err != nil {
		return nil, err
	}
	// A promotion does not query the source, so the users need a comparison of their own.
	users, err := k.Order(ctx, drift.Order{DryRun: true, Kinds: []drift.Kind{drift.User}})
	maps.Copy(r.Outcomes, users.Outcomes)
	return r.Outcomes, err
}

// DrillTimeout bounds a drill.
const DrillTimeout = 15 * time.Minute
