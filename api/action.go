package api

import "lockstep/internal/model"

// LaneAction is a remedy of a lane that is an order.
type LaneAction struct {
	Kind  model.OrderKind `json:"kind"`
	Label string          `json:"label"` // for a button
	Role  Role            `json:"role"`  // the least that may send the order
	// NeedsOffset says that the caller sets the order's "to".
	NeedsOffset bool `json:"needs_offset"`
	// Order is the body for POST …/orders.
	Order model.Order `json:"order"`
}

// SetActions gives a stopped or paused lane the orders that its remedy names and that accepted lets pass.
func (l *Lane) SetActions(accepted func(*Lane, model.Order) bool) {
	if l.State != string(model.StateStopped) && l.State != string(model.StatePaused) {
		return
	}
	var actions []LaneAction
	for _, c := range model.LaneAdviceOf(l.Remedy, l.Advice, model.Reason(l.Reason), model.Lane{Link: l.Link, Topic: l.Topic, Partition: l.Partition}) {
		if a := c.Action; a != nil && accepted(l, a.Order) {
			actions = append(actions, LaneAction{Kind: a.Order.Kind, Label: a.Label, Role: OrderRole(a.Order), NeedsOffset: a.NeedsOffset, Order: a.Order})
		}
	}
	if actions != nil {
		l.Actions = new(actions)
	}
}
