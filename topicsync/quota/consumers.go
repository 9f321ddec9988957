package quota

import (
	"cmp"
	"context"
	"slices"

	"lockstep/internal/kafka"
)

// ConsumerRate is one consumer_byte_rate.
type ConsumerRate struct {
	Entity string   // such as "user alice, client-id <default>"
	Names  []string // its user and client id; "<default>" for a default
	Rate   float64  // bytes per second
}

// ConsumerRates returns a cluster's consumer quotas, the lowest first.
func ConsumerRates(ctx context.Context, c *kafka.Cluster) ([]ConsumerRate, error) {
	quotas, err := describeQuotas(ctx, c)
	var out []ConsumerRate
	for l, rate := range quotas {
		if l.key != "consumer_byte_rate" {
			continue
		}
		r := ConsumerRate{Entity: l.entity.String(), Rate: rate}
		for _, part := range l.entity {
			if part.isDefault {
				r.Names = append(r.Names, "<default>")
			} else if part.present {
				r.Names = append(r.Names, part.name)
			}
		}
		out = append(out, r)
	}
	slices.SortFunc(out, func(a, b ConsumerRate) int {
		return cmp.Or(cmp.Compare(a.Rate, b.Rate), cmp.Compare(a.Entity, b.Entity))
	})
	return out, err
}
