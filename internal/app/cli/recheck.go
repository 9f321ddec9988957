package cli

import (
	"context"
	"fmt"
	"regexp"

	"lockstep/api"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
)

// confirmedOrders are orders whose plan an operator is asked about. The service plans each order again when it executes it,
// and the prompt may have been open for long: they keep what is executed to what was shown.
type confirmedOrders struct {
	svc    api.Carer
	orders []linkOrder
	shown  [][]model.OrderStep // by order
	// refusals are lanes of --all that were shown as refused, and are no longer part of the orders.
	refusals []model.OrderStep
}

func (c *confirmedOrders) plan(ctx context.Context) (all []model.OrderStep, err error) {
	c.shown = make([][]model.OrderStep, len(c.orders))
	for i := range c.orders {
		c.shown[i], err = giveAll(ctx, c.svc, c.orders[i:i+1], true)
		if err != nil {
			return nil, err
		}
		all = append(all, c.shown[i]...)
	}
	return all, nil
}

// recheck replaces --all by the lanes that were shown, and refuses if the orders would now do anything that was not.
func (c *confirmedOrders) recheck(ctx context.Context) error {
	for i := range c.orders {
		if err := c.pin(&c.orders[i].order, c.shown[i]); err != nil {
			return err
		}
		now, err := giveAll(ctx, c.svc, c.orders[i:i+1], true)
		if err != nil {
			return err
		}
		shown := xslices.Group(c.shown[i], func(s model.OrderStep) string { return s.Subject })
		for _, s := range now {
			if s.Refused == "" && !wasShown(c.orders[i].order.Kind, s, shown[s.Subject]) {
				return ui.Refused(fmt.Errorf("the plan changed while the prompt was open (%s: %s): nothing was done; run the command again", s.Subject, s.Does))
			}
		}
	}
	return nil
}

func (c *confirmedOrders) pin(o *model.Order, shown []model.OrderStep) error {
	if !o.All {
		return nil
	}
	o.All = false
	for _, s := range shown {
		if s.Refused != "" {
			c.refusals = append(c.refusals, s)
			continue
		}
		_, topic, partition, err := parseLane(s.Subject)
		if err != nil {
			return fmt.Errorf("the plan is incomplete, and nothing was done: %s: %s", s.Subject, s.Error)
		}
		o.Lanes = append(o.Lanes, model.LaneRef{Topic: topic, Partition: partition})
	}
	return nil
}

func (c *confirmedOrders) do(ctx context.Context) ([]model.OrderStep, error) {
	steps, err := giveAll(ctx, c.svc, c.orders, false)
	return append(steps, c.refusals...), err
}

var numbers = regexp.MustCompile(`\b\d+\b`)

// wasShown reports whether a step does what one of the shown ones does, at no higher cost. Offsets may have moved with the
// traffic, and with them what an adopt from the source's end skips and what a refresh deletes; the values that a sync writes must be the same.
func wasShown(kind model.OrderKind, now model.OrderStep, shown []model.OrderStep) bool {
	for _, s := range shown {
		same := s.Does == now.Does || kind != model.OrderSync && numbers.ReplaceAllString(s.Does, "") == numbers.ReplaceAllString(now.Does, "")
		leaves := now.Leaves <= s.Leaves || kind == model.OrderAdopt && s.Leaves > 0
		if s.Refused == "" && same && leaves && (now.Deletes <= s.Deletes || kind == model.OrderRefresh) {
			return true
		}
	}
	return false
}
