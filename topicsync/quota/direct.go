package quota

import (
	"context"
	"maps"
	"slices"

	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
)

// Limit is one client quota, as Kafka names it.
type Limit struct {
	Of    []Component // at least one
	Key   string      // producer_byte_rate and the like
	Value *float64    // nil in a change: the limit is removed
}

// Component is one part of a quota entity. A nil Name is the default, which applies to names without a quota of their own.
type Component struct {
	Type string // user, client-id or ip
	Name *string
}

// String returns for example "user alice, client-id <default> producer_byte_rate".
func (l Limit) String() string { return l.limit().String() }

func (l Limit) limit() (out limit) {
	for _, c := range l.Of {
		out.entity.add(c.Type, c.Name)
	}
	out.key = l.Key
	return out
}

// Read returns all quotas of a cluster, sorted.
func Read(ctx context.Context, c *kafka.Cluster) ([]Limit, error) {
	has, err := describeQuotas(ctx, c)
	if err != nil {
		return nil, err
	}
	out := make([]Limit, 0, len(has))
	for _, l := range slices.SortedFunc(maps.Keys(has), limit.compare) {
		out = append(out, Limit{Of: l.entity.components(), Key: l.key, Value: new(has[l])})
	}
	return out, nil
}

func (e entity) components() (out []Component) {
	for i, l := range e {
		switch {
		case l.isDefault:
			out = append(out, Component{Type: entityTypes[i]})
		case l.present:
			out = append(out, Component{Type: entityTypes[i], Name: &l.name})
		}
	}
	return out
}

// Write sets and removes quotas, and returns one error or nil for each. It serves operators' commands, so no link's journal
// records the changes.
func Write(ctx context.Context, c *kafka.Cluster, ls []Limit) []error {
	ws := xslices.Map(ls, func(l Limit) write { return write{limit: l.limit(), value: l.Value} })
	return alterQuotas(ctx, c, ws)
}

// ReadUsers returns the SCRAM users of a cluster, each with its sorted mechanisms. Brokers never return the credentials.
func ReadUsers(ctx context.Context, c *kafka.Cluster) (map[string][]string, error) {
	has, err := describeUsers(ctx, c)
	if err != nil {
		return nil, err
	}
	out := make(map[string][]string, len(has))
	for user, ms := range has {
		out[user] = slices.Sorted(maps.Keys(ms))
	}
	return out, nil
}
