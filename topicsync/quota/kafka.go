package quota

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/kafka"
	"lockstep/topicsync/drift"
)

// describeQuotas returns all quotas of a cluster, except those of unknown entity types.
func describeQuotas(ctx context.Context, c *kafka.Cluster) (map[limit]float64, error) {
	resp, err := kmsg.NewPtrDescribeClientQuotasRequest().RequestWith(ctx, c.Admin())
	if err == nil {
		err = drift.BrokerError(resp.ErrorCode, resp.ErrorMessage)
	}
	if err != nil {
		return nil, fmt.Errorf("read the quotas of cluster %s: %w", c.Name(), kafka.NameRequest(kmsg.DescribeClientQuotas, err))
	}
	out := make(map[limit]float64)
	for _, q := range resp.Entries {
		var e entity
		known := len(q.Entity) > 0
		for _, part := range q.Entity {
			if !e.add(part.Type, part.Name) {
				known = false
			}
		}
		if !known {
			continue
		}
		for _, v := range q.Values {
			out[limit{e, v.Key}] = v.Value
		}
	}
	return out, nil
}

// add gives an entity a component; a nil name is the default. It reports false for a type that is not known.
func (e *entity) add(kind string, name *string) bool {
	i := slices.Index(entityTypes, kind)
	if i < 0 {
		return false
	}
	e[i] = entityPart{present: true, isDefault: name == nil}
	if name != nil {
		e[i].name = *name
	}
	return true
}

// entitiesPerRequest bounds one AlterClientQuotas request.
const entitiesPerRequest = 500

var errOmitted = errors.New("the quota is missing from the broker's response")

// alterQuotas applies writes, and returns one error or nil for each. Kafka accepts or rejects an entity's changes together, so
// those of a rejected entity are retried one by one.
func alterQuotas(ctx context.Context, c *kafka.Cluster, ws []write) []error {
	errs := make([]error, len(ws))
	var alone []int
	for group := range slices.Chunk(byEntity(ws), entitiesPerRequest) {
		for n, err := range alterGroup(ctx, c, ws, group) {
			for _, i := range group[n] {
				errs[i] = err
				if isRejection(err) && len(group[n]) > 1 {
					alone = append(alone, i)
				}
			}
		}
	}
	for _, i := range alone {
		errs[i] = alterGroup(ctx, c, ws, [][]int{{i}})[0]
	}
	return errs
}

// isRejection reports whether a broker found the change itself invalid or unsupported.
func isRejection(err error) bool {
	return kafka.Rejects(err) || kafka.Unsupported(err)
}

// byEntity returns the indices of the writes, grouped by entity.
func byEntity(ws []write) (groups [][]int) {
	at := make(map[entity]int)
	for i, w := range ws {
		n, ok := at[w.entity]
		if !ok {
			n = len(groups)
			at[w.entity] = n
			groups = append(groups, nil)
		}
		groups[n] = append(groups[n], i)
	}
	return groups
}

// alterGroup sends one request, and returns one error for each entity.
func alterGroup(ctx context.Context, c *kafka.Cluster, ws []write, groups [][]int) []error {
	var entries []kmsg.AlterClientQuotasRequestEntry
	at := make(map[entity]int)
	errs := make([]error, len(groups))
	for n, group := range groups {
		at[ws[group[0]].entity] = n
		errs[n] = errOmitted
		entries = append(entries, entryOf(ws, group))
	}
	resp, err := c.AlterQuotas(ctx, false, entries...)
	if err != nil {
		return slices.Repeat([]error{err}, len(groups))
	}
	for _, r := range resp.Entries {
		var e entity
		for _, part := range r.Entity {
			e.add(part.Type, part.Name)
		}
		if n, ok := at[e]; ok {
			errs[n] = drift.BrokerError(r.ErrorCode, r.ErrorMessage)
		}
	}
	return errs
}

func entryOf(ws []write, group []int) kmsg.AlterClientQuotasRequestEntry {
	out := kmsg.NewAlterClientQuotasRequestEntry()
	for i, l := range ws[group[0]].entity {
		if !l.present {
			continue
		}
		part := kmsg.NewAlterClientQuotasRequestEntryEntity()
		part.Type = entityTypes[i]
		if !l.isDefault {
			part.Name = &l.name
		}
		out.Entity = append(out.Entity, part)
	}
	for _, i := range group {
		op := kmsg.NewAlterClientQuotasRequestEntryOp()
		op.Key, op.Remove = ws[i].key, ws[i].value == nil
		if !op.Remove {
			op.Value = *ws[i].value
		}
		out.Ops = append(out.Ops, op)
	}
	return out
}
