package quota

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/topicsync/drift"
)

const (
	producerRate = "producer_byte_rate"
	// fenceRate is the quota of fenced producers, in bytes per second. A broker accepts one more request on each connection, and
	// then mutes it for a second for each byte. Removing the quota does not end that.
	fenceRate = 1
)

// Slowed is a producer quota that Slow changes, with its previous value.
type Slowed struct {
	User   *string  `json:"user,omitempty"`   // "" is the default user; nil if the entity has no user
	Client *string  `json:"client,omitempty"` // like User, for the client id
	Was    *float64 `json:"was,omitempty"`    // nil if the quota was not set
}

func (s Slowed) limit() limit {
	var e entity
	for i, name := range []*string{s.User, s.Client} {
		if name != nil {
			e[i] = entityPart{present: true, isDefault: *name == "", name: *name}
		}
	}
	return limit{e, producerRate}
}

// Slowing returns the quotas that Slow must change to throttle every producer: each existing producer_byte_rate, and the
// defaults for users and client ids.
func Slowing(ctx context.Context, c *kafka.Cluster) ([]Slowed, error) {
	if err := c.Require(ctx, kmsg.DescribeClientQuotas, kmsg.AlterClientQuotas); err != nil {
		return nil, fmt.Errorf("throttle producers: %w; stop them yourself, and leave out --fence", err)
	}
	have, err := describeQuotas(ctx, c)
	if err != nil {
		return nil, err
	}
	out := defaultProducerQuotas()
	for i := range out {
		if was, ok := have[out[i].limit()]; ok {
			out[i].Was = &was
		}
	}
	for l, was := range have {
		if l.key != producerRate || l.entity[2].present || l == out[0].limit() || l == out[1].limit() {
			continue
		}
		s := Slowed{Was: &was}
		for i, to := range []**string{&s.User, &s.Client} {
			if part := l.entity[i]; part.present {
				*to = &part.name
			}
		}
		out = append(out, s)
	}
	return out, nil
}

// isFence reports whether a value is taken for Slow's. It goes by that value alone, since another client may have removed the
// rest of the fence.
func (l limit) isFence(value float64) bool { return l.key == producerRate && value == fenceRate }

// IsFence reports whether a quota is taken for a part of a failover's fence.
func (l Limit) IsFence() bool { return l.Value != nil && l.limit().isFence(*l.Value) }

// hideFence replaces the source's fenced quotas by their last synced values, so that the target's producers are not throttled.
// It returns an item for each that differs on the target.
func (in input) hideFence() (items []drift.Item) {
	synced := writtenValues(in.written)
	for _, l := range in.limits() {
		if !l.isFence(in.source[l]) || l.entity.matchesClient(in.ownClients) {
			continue
		}
		delete(in.source, l)
		if was, ok := synced[l]; ok {
			in.source[l] = was
		}
		if !l.isFence(in.target[l]) {
			items = append(items, l.fencedItem())
		}
	}
	return items
}

func (l limit) fencedItem() drift.Item {
	return drift.Item{Kind: drift.Quota, Name: l.String(), State: drift.Excluded, Why: "one byte per second is a failover's fence, which hides the source's value"}
}

// Lifted names the quotas that no longer have the value that Slow gave them.
func Lifted(ctx context.Context, c *kafka.Cluster, limits []Slowed) ([]string, error) {
	have, err := describeQuotas(ctx, c)
	if err != nil {
		return nil, err
	}
	lifted := xslices.Filter(limits, func(s Slowed) bool { return have[s.limit()] != fenceRate })
	return xslices.Map(lifted, func(s Slowed) string { return s.limit().entity.String() }), nil
}

// defaultProducerQuotas returns the quotas of the default user and the default client id.
func defaultProducerQuotas() []Slowed {
	none := ""
	return []Slowed{{User: &none}, {Client: &none}}
}

// Slow fences producers by setting the given quotas to one byte per second.
func Slow(ctx context.Context, c *kafka.Cluster, limits []Slowed) error {
	rate := float64(fenceRate)
	return setProducerRates(ctx, c, limits, func(Slowed) *float64 { return &rate })
}

// Original reduces the changes of several fences, the oldest first, to one for each quota: the last value that no fence had set.
func Original(changes []Slowed) (out []Slowed) {
	index := make(map[limit]int)
	for _, s := range changes {
		if i, seen := index[s.limit()]; !seen {
			index[s.limit()] = len(out)
			out = append(out, s)
		} else if s.Was == nil || *s.Was != fenceRate {
			out[i] = s
		}
	}
	return out
}

// Unslow restores the quotas that Slow changed, except those that an operator has changed since.
func Unslow(ctx context.Context, c *kafka.Cluster, limits []Slowed) error {
	have, err := describeQuotas(ctx, c)
	if err != nil {
		return err
	}
	limits = slices.DeleteFunc(slices.Clone(limits), func(s Slowed) bool {
		now, set := have[s.limit()]
		return set && now != fenceRate && !same(&now, s.Was) // a broker may not show Slow's change yet
	})
	return setProducerRates(ctx, c, limits, func(s Slowed) *float64 { return s.Was })
}

func setProducerRates(ctx context.Context, c *kafka.Cluster, limits []Slowed, to func(Slowed) *float64) error {
	ws := xslices.Map(limits, func(s Slowed) write { return write{limit: s.limit(), value: to(s)} })
	err := errors.Join(alterQuotas(ctx, c, ws)...)
	if drift.Denied(err) {
		return fmt.Errorf("change quotas on cluster %s: %w; %s, or name another user with failover.fence_as", c.Name(), err, drift.Grant("AlterConfigs", "--cluster"))
	}
	if err != nil {
		return fmt.Errorf("change quotas on cluster %s: %w", c.Name(), err)
	}
	return nil
}
