package snapshot

import (
	"context"
	"maps"
	"slices"

	"lockstep/internal/kafka"
	"lockstep/topicsync/acl"
)

// RefuseIneffective refuses to create the ACLs that would have no effect on the cluster, and the ALLOWs that such a DENY limits, even
// if the cluster has stored it. now is the cluster's current state.
func RefuseIneffective(ctx context.Context, c *kafka.Cluster, now *Snapshot, cs []Change) error {
	after := make(map[acl.Binding]bool)
	for _, a := range now.ACLs {
		b, _ := a.binding() // an unknown one matches no change
		after[b] = true
	}
	for _, x := range cs {
		if b, ok := x.binding(); ok {
			after[b] = x.Value != nil
		}
	}
	maps.DeleteFunc(after, func(_ acl.Binding, stays bool) bool { return !stays })
	unmatched, err := acl.Unmatched(ctx, c, slices.Collect(maps.Keys(after)))
	for i, x := range cs {
		if b, _ := x.binding(); unmatched[b] != nil {
			cs[i].Refused = unmatched[b].Error()
		}
	}
	refuseLimited(cs, slices.Collect(maps.Keys(unmatched)))
	return err
}

// refuseLimited refuses to create the ALLOWs that a refused DENY limits, or one of those that have failed.
func refuseLimited(cs []Change, failed []acl.Binding) {
	for _, x := range cs {
		if b, ok := x.binding(); ok && x.Value != nil && x.Refused != "" {
			failed = append(failed, b)
		}
	}
	for i, x := range cs {
		if b, ok := x.binding(); ok && x.Value != nil && x.open() {
			if err := acl.Withheld(b, failed); err != nil {
				cs[i].Refused = err.Error()
			}
		}
	}
}

// binding returns the ACL of a change; false if it has none.
func (c Change) binding() (acl.Binding, bool) {
	if c.Part != ACLs {
		return acl.Binding{}, false
	}
	b, err := c.ACL.binding()
	return b, err == nil
}

// Guard refuses the changes of ACLs that would take access that Lockstep needs. It returns the changes,
// after any that keep its access. now is the cluster's current state.
func Guard(ctx context.Context, c *kafka.Cluster, needs acl.Needs, now *Snapshot, cs []Change) ([]Change, error) {
	var change acl.Change
	for _, a := range now.ACLs {
		if b, err := a.binding(); err == nil {
			change.Have = append(change.Have, b)
		}
	}
	changes := make(map[acl.Binding]*Change)
	for i, x := range cs {
		if x.Part != ACLs || !x.open() {
			continue
		}
		b, err := x.ACL.binding()
		switch {
		case err != nil: // Write reports it
		case x.Value != nil:
			change.Create = append(change.Create, b)
		default:
			change.Remove = append(change.Remove, b)
		}
		changes[b] = &cs[i]
	}
	guard := acl.Guard{Cluster: c}
	v, err := guard.Check(ctx, change, needs)
	for b, why := range v.Rejected {
		changes[b].Refused = why.Error()
	}
	refuseLimited(cs, nil)
	var first []Change
	for _, b := range v.Grants {
		if changes[b] == nil {
			first = append(first, Change{Thing: Thing{Part: ACLs, ACL: new(aclOf(b)), Value: new(granted)}})
		}
	}
	return append(first, cs...), err
}
