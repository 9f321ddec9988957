// Package readers finds the consumers for which the size of a batch matters, and limits merged batches to what they can read.
package readers

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/config"
	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/topicsync/quota"
)

// Quota is a consumer quota of one cluster.
type Quota struct {
	quota.ConsumerRate
	Cluster string
	Window  float64 // the seconds over which brokers measure the rate
}

// smallestResponse is less than any fetch response with a record.
const smallestResponse = 128

// Readable is the size of the largest fetch response under the quota. A broker replaces a larger one with an empty one, every
// time, so the consumer never gets past a larger batch.
func (q Quota) Readable() float64 { return q.Rate * q.Window }

// Counts reports whether merging has to respect the quota. One that blocks its clients altogether has nothing to lose.
func (q Quota) Counts(m config.Merging) bool {
	return q.Readable() >= smallestResponse && !slices.ContainsFunc(q.Names, m.Ignores)
}

// String names the quota in messages.
func (q Quota) String() string {
	return fmt.Sprintf("consumer_byte_rate=%.0f of %s on cluster %s", q.Rate, q.Entity, q.Cluster)
}

// Quotas returns the consumer quotas of one of a link's clusters, the lowest first. Only quota sync requires the ACL on the
// source, so without it no request is sent that would be denied.
func Quotas(ctx context.Context, link config.Link, c *kafka.Cluster) ([]Quota, error) {
	if c.Name() == link.Source && !link.Quotas.Sync && !c.MayDescribeConfigs(ctx) {
		return nil, nil
	}
	if err := c.Require(ctx, kmsg.DescribeClientQuotas); err != nil {
		return nil, err
	}
	rates, err := quota.ConsumerRates(ctx, c)
	if len(rates) == 0 {
		return nil, err
	}
	number := func(key string, byDefault float64) float64 {
		text, _, _ := c.BrokerConfig(ctx, key) // services hide broker configs
		if n, err := strconv.ParseFloat(text, 64); err == nil {
			return n
		}
		return byDefault
	}
	window := max(1, number("quota.window.num", 11)-1) * number("quota.window.size.seconds", 1)
	return xslices.Map(rates, func(r quota.ConsumerRate) Quota { return Quota{r, c.Name(), window} }), nil
}
