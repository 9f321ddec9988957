package api

import (
	"context"

	"lockstep/internal/model"
)

// FailbackKeeper is a Backend that serves …/failback.
type FailbackKeeper interface {
	// Failbacks returns a keeper that plans and runs failbacks. It lists the runs of both kinds.
	Failbacks() FailoverKeeper
}

// DiscardKeeper is a Backend that serves …/discard.
type DiscardKeeper interface {
	// Discards returns a keeper that plans and runs discards. It lists the runs of all kinds.
	Discards() FailoverKeeper
}

// Failbacks implements FailbackKeeper.
func (c *Client) Failbacks() FailoverKeeper { return runClient{c, model.KindFailback} }

// Discards implements DiscardKeeper.
func (c *Client) Discards() FailoverKeeper { return runClient{c, model.KindDiscard} }

// runClient plans and runs one kind of run.
type runClient struct {
	*Client
	kind model.FailoverKind
}

func (c runClient) PlanFailover(ctx context.Context, link string, o model.FailoverOptions) (model.FailoverPlan, error) {
	var out FailoverPlan
	err := c.postRun(ctx, c.kind, link, FailoverRequest{Options: o, DryRun: true}, &out)
	return out.Plan, err
}

func (c runClient) Failover(ctx context.Context, link string, r FailoverRequest) (model.FailoverRun, error) {
	var out FailoverRunAnswer
	err := c.postRun(ctx, c.kind, link, r, &out)
	return out.Run, err
}
