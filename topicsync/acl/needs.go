package acl

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/config"
	"lockstep/internal/base/grants"
	"lockstep/internal/base/xslices"
	"lockstep/internal/statelog"
)

// need is an operation of Lockstep's user on a resource.
type need struct {
	resource
	operation kmsg.ACLOperation
	vital     bool // the link stops without it
}

// Needs is the access that Lockstep's user needs on one cluster.
type Needs map[resource][]need

// ownPrefix starts the names of Lockstep's own topics and transactional ids.
const ownPrefix = "lockstep."

var resourceTypes = map[kmsg.ACLResourceType]grants.Resource{
	kmsg.ACLResourceTypeTopic: grants.Topic, kmsg.ACLResourceTypeGroup: grants.Group,
	kmsg.ACLResourceTypeTransactionalId: grants.TransactionalID, kmsg.ACLResourceTypeCluster: grants.Cluster,
}

// Add adds the needs of a link on one of its clusters.
func (ns Needs) Add(l config.Link, side grants.Side) {
	// The prefix stands for the link's other topics, and for those of other links.
	ns.AddGrants(grants.Needed(l, side, grants.Own{State: statelog.Topic(l.Name), Scratch: ownPrefix}))
}

// AddGrants adds the need for each grant.
func (ns Needs) AddGrants(needed []grants.Grant) {
	for _, g := range needed {
		r := clusterResource
		for t, name := range resourceTypes {
			if name == g.Resource && name != grants.Cluster {
				r = resource{t, g.Name.Text, kmsg.ACLResourcePatternTypeLiteral}
			}
		}
		if g.Name.Prefixed {
			r.Pattern = kmsg.ACLResourcePatternTypePrefixed
		}
		op, _ := kmsg.ParseACLOperation(string(g.Operation)) // grants uses Kafka's names
		movesData := slices.Contains([]grants.Operation{grants.Read, grants.Write, grants.Describe, grants.DescribeConfigs}, g.Operation)
		ns[r] = append(ns[r], need{r, op, !g.Optional && (movesData || r == clusterResource)})
	}
}

// releaseTransactionalIDs is for a link that takes no further term.
func (ns Needs) releaseTransactionalIDs() {
	for r, some := range ns {
		for i := range some {
			some[i].vital = some[i].vital && r.Type != kmsg.ACLResourceTypeTransactionalId
		}
	}
}

// under returns the needs on the names that an ACL covers, limited to those names.
func (ns Needs) under(b Binding) (out []need) {
	for r, some := range ns {
		if b.resource().includes(r) {
			out = append(out, some...)
		} else if r.includes(b.resource()) {
			out = append(out, xslices.Map(some, func(n need) need { return need{b.resource(), n.operation, n.vital} })...)
		}
	}
	slices.SortStableFunc(out, func(a, b need) int { return strings.Compare(a.Name, b.Name) }) // messages name the first
	return out
}

// vital returns the vital needs that an ACL allows or denies. Every client describes a resource before it uses it.
func (ns Needs) vital(b Binding) []need {
	hides := b.Deny && b.Operation == kmsg.ACLOperationDescribe
	return xslices.Filter(ns.under(b), func(n need) bool { return n.vital && (hides || b.bearsOn(n.operation)) })
}

// bearsOn reports whether an ACL allows or denies an operation. Only an ALLOW implies other operations.
func (b Binding) bearsOn(op kmsg.ACLOperation) bool {
	describing := []kmsg.ACLOperation{kmsg.ACLOperationRead, kmsg.ACLOperationWrite, kmsg.ACLOperationDelete, kmsg.ACLOperationAlter}
	implies := op == kmsg.ACLOperationDescribe && slices.Contains(describing, b.Operation) ||
		op == kmsg.ACLOperationDescribeConfigs && b.Operation == kmsg.ACLOperationAlterConfigs
	return b.Operation == op || b.Operation == kmsg.ACLOperationAll || implies && !b.Deny
}
