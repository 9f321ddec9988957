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

// Failbacks implements FailbackKeeper.
func (c *Client) Failbacks() FailoverKeeper { return failbackClient{c} }

type failbackClient struct{ *Client }

func (c failbackClient) PlanFailover(ctx context.Context, link string, o model.FailoverOptions) (model.FailoverPlan, error) {
	return c.planRun(ctx, model.KindFailback, link, o)
}

func (c failbackClient) Failover(ctx context.Context, link string, r FailoverRequest) (model.FailoverRun, error) {
	return c.run(ctx, model.KindFailback, link, r)
}
