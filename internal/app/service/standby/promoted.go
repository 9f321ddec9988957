package standby

import (
	"context"
	"slices"
	"strings"

	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
	"lockstep/topicsync"
	"lockstep/topicsync/drift"
)

// AddMissing creates the ACLs and quotas of promoted topics that were never synced; see drift.Order.AddOnly.
func (o *Offline) AddMissing(ctx context.Context, name string, order model.Order) (topicsync.Report, error) {
	state, err := o.Open(ctx, name)
	if err != nil {
		return topicsync.Report{}, err
	}
	link := o.LinkConfig(name)
	enabled := map[drift.Kind]bool{drift.ACL: link.ACLs.Sync, drift.Quota: link.Quotas.Sync}
	kinds := xslices.Filter([]drift.Kind{drift.ACL, drift.Quota}, func(k drift.Kind) bool {
		return enabled[k] && (len(order.Kinds) == 0 || slices.Contains(order.Kinds, string(k)))
	})
	topics, promoted := state.LinkState(link).Promoted(order.Topics)
	if !promoted || len(kinds) == 0 {
		return topicsync.Report{}, nil
	}
	_, keeper, err := o.inspectTopics(ctx, name, topics...)
	if err != nil {
		return topicsync.Report{Outcomes: map[drift.Kind]drift.Outcome{kinds[0]: {Condition: drift.Unreachable, Why: err.Error()}}}, nil
	}
	return keeper.Order(ctx, drift.Order{Topics: topics, Kinds: kinds, DryRun: order.DryRun, AddOnly: true})
}

// ShowMissing puts what AddMissing would create into the report of a comparison.
func (o *Offline) ShowMissing(ctx context.Context, name string, topics []string, r topicsync.Report) error {
	missing, err := o.AddMissing(ctx, name, model.Order{Topics: topics, DryRun: true})
	if err != nil || len(missing.Outcomes) == 0 {
		return err
	}
	state, err := o.Open(ctx, name)
	if err != nil {
		return err
	}
	subject, now := name, state.LinkState(o.LinkConfig(name))
	if topics, _ = now.Promoted(topics); len(topics) > 0 {
		subject = name + ":" + strings.Join(topics, " "+name+":")
	}
	for kind, found := range missing.Outcomes {
		all, names := r.Outcomes[kind], xslices.Set(found.Items, func(i drift.Item) string { return i.Name })
		all.Items = slices.DeleteFunc(all.Items, func(i drift.Item) bool {
			return names[i.Name] || now.Stop != nil && i.State == drift.Pending && i.Source == nil // no link removes those any more
		})
		if all.Condition == drift.OK {
			all.Condition, all.Why = found.Condition, found.Why
		}
		for _, i := range found.Items {
			if i.State == drift.Pending {
				i.State, i.Side = drift.Missing, drift.Target
				i.Why, i.Remedy = "it was not synced before the failover", model.CmdSync.With(subject, string(kind)).Line
			}
			all.Items = append(all.Items, i)
		}
		r.Outcomes[kind] = all
	}
	return nil
}
