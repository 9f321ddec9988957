package standby

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"time"

	"lockstep/config"
	"lockstep/failover"
	"lockstep/failover/drill"
	"lockstep/internal/model"
	"lockstep/offsetsync"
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
	if err := checkDrillAllowed(state, name); err != nil {
		return drill.Report{}, err
	}
	link := state.Sinks.Apply(off.LinkConfig(name))
	filter, err := link.SyncFilter()
	if err != nil {
		return drill.Report{}, err
	}
	src, err := off.clusters.Named(link.Source)
	if err != nil {
		return drill.Report{}, err
	}
	o.Link = name
	o.Source = link.Source
	o.Target = link.Target
	o.NoGroups = !link.Groups.Sync || len(link.Groups.Include) == 0
	stopped := state.EndedTopics()
	o.Copied = func(topic string) bool { ok, _ := link.Selects(topic); return ok && !stopped[topic] }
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
	if err := state.Drills.Keep(ctx, r); err != nil {
		return r, &reportNotStoredError{err}
	}
	return r, nil
}

// checkDrillAllowed rejects a drill while the link has an unfinished run or is stopped as a whole.
func checkDrillAllowed(state *State, name string) error {
	if run, ok := state.Runs.Open(); ok {
		return model.Refused(&failover.UnderwayError{Run: run})
	}
	if s, ok := state.FailedOver(); ok && s.ID == offsetsync.BirthStop {
		return model.Refused(fmt.Errorf("link %s is idle until a failback of the other direction: there is no failover to test yet", name))
	} else if ok {
		return model.Refused(fmt.Errorf("link %s was failed over at %s: there is no failover left to test", name, s.At.UTC().Format(time.RFC3339)))
	}
	return nil
}

// reportNotStoredError says that a drill finished, but its report could not be written to the state topic.
type reportNotStoredError struct{ error }

func (e *reportNotStoredError) Unwrap() error { return e.error }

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
