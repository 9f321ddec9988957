package grants

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/kafka"
)

// question is one operation on one resource.
type question struct {
	Resource
	name string
	Operation
}

// asker probes which operations a cluster allows its user, and collects the verdicts.
type asker struct {
	c       *kafka.Cluster
	broker  int32 // gets the requests that any broker can serve
	answers map[question]verdict
}

func newAsker(ctx context.Context, c *kafka.Cluster) (*asker, error) {
	meta, err := c.Metadata(ctx)
	if err != nil {
		return nil, fmt.Errorf("check ACLs on cluster %s: %w", c.Name(), err)
	}
	if len(meta.Brokers) == 0 {
		return nil, fmt.Errorf("check ACLs on cluster %s: its metadata lists no broker", c.Name())
	}
	return &asker{c: c, broker: slices.Min(slices.Collect(maps.Keys(meta.Brokers))), answers: map[question]verdict{}}, nil
}

// verdict returns whether a grant's operation is allowed on the named resource.
func (a *asker) verdict(g Grant, name string) verdict {
	return a.answers[question{g.Resource, name, g.Operation}]
}

func (a *asker) note(r Resource, name string, op Operation, v verdict) {
	a.answers[question{r, name, op}] = v
}

// unguarded reports whether the cluster has no authorizer. It describes the ACLs of a topic that does not exist.
func (a *asker) unguarded(ctx context.Context) bool {
	_, err := a.c.DescribeACLs(ctx, kmsg.ACLResourceTypeTopic, kmsg.ACLResourcePatternTypeLiteral, new(all.sample()))
	return errors.Is(err, kerr.SecurityDisabled)
}

// ask probes every operation that the grants need. It returns an error only if ctx is done.
func (a *asker) ask(ctx context.Context, needed []Grant, existing []string) error {
	topics := named(needed, Topic)
	steps := []func() error{
		func() error { return a.askTopics(ctx, slices.Concat(topics, existing)) },
		func() error { return a.askCreate(ctx, namedFor(needed, Topic, Create)) },
		func() error { return a.askCluster(ctx) },
	}
	for _, group := range named(needed, Group) {
		steps = append(steps, func() error { return a.askGroup(ctx, group) })
	}
	for _, id := range named(needed, TransactionalID) {
		steps = append(steps, func() error { return a.askTransactionalID(ctx, id) })
	}
	for _, step := range steps {
		// A probe that is unsupported or gets no response leaves its verdicts notKnown.
		if err := step(); err != nil && ctx.Err() != nil {
			return fmt.Errorf("check ACLs on cluster %s: %w", a.c.Name(), err)
		}
	}
	return nil
}

// named returns one name for each of the grants' resources of a kind.
func named(grants []Grant, r Resource) []string { return namedFor(grants, r, "") }

// namedFor does the same for grants of one operation; "" is any.
func namedFor(grants []Grant, r Resource, op Operation) (out []string) {
	seen := make(map[string]bool)
	for _, g := range grants {
		name := g.Name.sample()
		if g.Resource == r && (op == "" || g.Operation == op) && !seen[name] {
			seen[name], out = true, append(out, name)
		}
	}
	return out
}

// codes are the operations' bit positions in a response's authorized operations.
var codes = map[Operation]kmsg.ACLOperation{
	Read: kmsg.ACLOperationRead, Write: kmsg.ACLOperationWrite, Create: kmsg.ACLOperationCreate, Delete: kmsg.ACLOperationDelete,
	Alter: kmsg.ACLOperationAlter, Describe: kmsg.ACLOperationDescribe, DescribeConfigs: kmsg.ACLOperationDescribeConfigs,
	AlterConfigs: kmsg.ACLOperationAlterConfigs, IdempotentWrite: kmsg.ACLOperationIdempotentWrite,
}

// listed records verdicts from a resource's authorized operations, and reports whether the broker provided them. Kafka sends
// MinInt32 when it omits them. 0 counts as omitted too: a user who got the resource described has at least DESCRIBE.
func (a *asker) listed(r Resource, name string, bits int32, ops ...Operation) bool {
	if bits == math.MinInt32 || bits == 0 {
		return false
	}
	for _, op := range ops {
		v := isDenied
		if bits&(1<<codes[op]) != 0 {
			v = isAllowed
		}
		a.note(r, name, op, v)
	}
	return true
}
