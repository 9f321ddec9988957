package kafka

import (
	"context"
	"fmt"
	"maps"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// controllerRole is the client for requests that a KRaft broker forwards to the active controller. When that controller hangs,
// the broker holds them for controller.socket.timeout.ms, 30 seconds by default, even if another one is elected meanwhile. A
// request behind them on the same connection would wait as long, and the broker would seem not to respond.
const controllerRole = "controller"

// Controller sends the requests that change topics, configs, ACLs and quotas.
func (c *Cluster) Controller() kmsg.Requestor { return viaController{c} }

type viaController struct{ c *Cluster }

// Request implements kmsg.Requestor. The client is seldom used, so it may still know a broker that has been fenced since.
func (v viaController) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	c := v.c
	if c.roster.size() > 1 && !maps.Equal(clientBrokers(ctx, c.controller).Brokers, c.roster.live()) {
		learning, cancel := context.WithTimeout(ctx, metadataPatience)
		learnBrokers(learning, c.controller)
		cancel()
	}
	resp, err := c.controller.Request(ctx, req)
	if isTimeout(err) {
		err = fmt.Errorf("a broker or the active controller does not respond: %w", err)
	}
	return resp, err
}
