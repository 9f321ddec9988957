package snapshot

import (
	"context"

	"lockstep/internal/kafka"
	"lockstep/topicsync/acl"
)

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
	var first []Change
	for _, b := range v.Grants {
		if changes[b] == nil {
			first = append(first, Change{Thing: Thing{Part: ACLs, ACL: new(aclOf(b)), Value: new(granted)}})
		}
	}
	return append(first, cs...), err
}
