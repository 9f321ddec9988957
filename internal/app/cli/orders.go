package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"lockstep/api"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/app/ui"
	"lockstep/internal/model"
)

// linkOrder is an order for one link of a running service.
type linkOrder struct {
	link  string
	order model.Order
}

// give has the running service carry out orders, under the one rule for changes.
func (a *app) give(cmd *cobra.Command, c *ui.Consent, orders ...linkOrder) error {
	if err := a.CheckConsent(c); err != nil {
		return err // before a service is asked for anything
	}
	svc, err := a.Service(cmd)
	if err != nil {
		return err
	}
	by := standby.Operator()
	for i := range orders {
		orders[i].order.By, orders[i].order.Reason = by, c.Reason
	}
	o := &confirmedOrders{svc: svc, orders: orders}
	change := ui.Change{Plan: o.plan, Recheck: o.recheck, Do: o.do, Next: a.Line("status"), OfGroups: len(orders) > 0 && len(orders[0].order.Groups) > 0}
	if len(orders) == 1 && orders[0].order.Kind == model.OrderRebuild {
		change.WhyNothing = "--all selects only stopped lanes. If a lane started after the source's log start: " +
			model.HistoryAdvice(model.Lane{Link: orders[0].link, Topic: "its topic"}).String()
	}
	return a.CarryOut(cmd, c, change)
}

// giveAll sends the orders one after the other. Once one of them was carried out, the failure of a later one is a step
// that failed.
func giveAll(ctx context.Context, to api.Carer, orders []linkOrder, dryRun bool) ([]model.OrderStep, error) {
	var out []model.OrderStep
	for i, o := range orders {
		o.order.DryRun = dryRun
		steps, err := to.Order(ctx, o.link, o.order)
		if err != nil && (dryRun || i == 0) {
			return nil, err
		}
		if err != nil {
			steps = []model.OrderStep{{Subject: o.link, Does: string(o.order.Kind), Error: err.Error()}}
		}
		if o.order.Kind == model.OrderRebuild {
			warnOfUnchecked(steps, o.link)
		}
		out = append(out, steps...)
	}
	return out, nil
}

// warnOfUnchecked marks the steps of a rebuild that an earlier release has planned.
func warnOfUnchecked(steps []model.OrderStep, link string) {
	for i, s := range steps {
		if s.Deletes > 0 && !s.Checked && s.Refused == "" && s.Warning == "" {
			steps[i].Warning = s.Subject + " is on a node of an earlier release, which exports nothing: upgrade it, or first run lockstep gaps " + link + " --export FILE"
		}
	}
}

// laneOrders makes one order per link out of lane names.
func laneOrders(kind model.OrderKind, names []string) ([]linkOrder, error) {
	var out []linkOrder
	for _, name := range names {
		link, topic, partition, err := parseLane(name)
		if err != nil {
			return nil, err
		}
		o := orderFor(&out, link, kind)
		o.Lanes = append(o.Lanes, model.LaneRef{Topic: topic, Partition: partition})
	}
	return out, nil
}

// topicOrders makes one order per link out of topic names.
func topicOrders(kind model.OrderKind, names []string) ([]linkOrder, error) {
	var out []linkOrder
	for _, name := range names {
		m := topicPattern.FindStringSubmatch(name)
		if m == nil {
			return nil, fmt.Errorf("topic %q: want LINK:TOPIC, as in dr:orders", name)
		}
		o := orderFor(&out, m[1], kind)
		o.Topics = append(o.Topics, m[2])
	}
	return out, nil
}

// orderFor returns the link's order in orders, where it is added when it is not there yet.
func orderFor(orders *[]linkOrder, link string, kind model.OrderKind) *model.Order {
	for i := range *orders {
		if (*orders)[i].link == link {
			return &(*orders)[i].order
		}
	}
	*orders = append(*orders, linkOrder{link: link, order: model.Order{Kind: kind}})
	return &(*orders)[len(*orders)-1].order
}

// lanesOrAll makes orders for the lanes that are named, or for every stopped lane of a link.
func (a *app) lanesOrAll(cmd *cobra.Command, kind model.OrderKind, args []string, all bool) ([]linkOrder, error) {
	switch {
	case all && len(args) == 1 && !strings.ContainsAny(args[0], ":/") && command.Link(cmd) == "":
		return []linkOrder{{args[0], model.Order{Kind: kind, All: true}}}, nil
	case all && len(args) > 0:
		return nil, ui.Usage(errors.New("name lanes, or give --all, not both"))
	case all:
		link, err := a.OnlyLink(cmd)
		return []linkOrder{{link, model.Order{Kind: kind, All: true}}}, err
	case len(args) == 0:
		return nil, ui.Usage(errors.New("name lanes as LINK:TOPIC/PARTITION, or give --all"))
	}
	names, err := a.laneNames(cmd, args)
	if err != nil {
		return nil, err
	}
	orders, err := laneOrders(kind, names)
	if err != nil {
		return nil, ui.Usage(err)
	}
	return orders, nil
}
