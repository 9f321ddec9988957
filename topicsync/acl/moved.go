package acl

import (
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/base/ownership"
	"lockstep/internal/base/xslices"
	"lockstep/topicsync/drift"
)

// Grants returns the ALLOWs on topics that the journal tracks: owned, staged, shared, and those that another client has
// removed on the target.
func (j *Journal) Grants() (out []ownership.Grant) {
	for b := range xslices.Union(maps.Keys(j.all()), maps.Keys(j.findings().shared)) {
		if b.Type == kmsg.ACLResourceTypeTopic && !b.Deny && !b.closes() {
			out = append(out, ownership.Grant{Principal: b.Principal, Topics: b.resource().names(),
				Writes: b.Operation == kmsg.ACLOperationWrite || b.Operation == kmsg.ACLOperationAll})
		}
	}
	return out
}

func (r resource) names() ownership.Resource {
	if r.wide() {
		return ownership.Resource{Name: r.prefix(), Prefixed: true}
	}
	return ownership.Resource{Name: r.Name}
}

// owner returns whether an ACL, under the target's names, serves applications on the source, applications that a wave has
// moved to the target, or both.
func (b Binding) owner(moved ownership.Applications) ownership.Owner {
	switch b.Type {
	case kmsg.ACLResourceTypeTopic:
		return moved.TopicACL(b.Principal, b.resource().names())
	case kmsg.ACLResourceTypeGroup:
		return moved.GroupACL(b.Principal, b.resource().names())
	default:
		return moved.TransactionalACL(b.Principal)
	}
}

// stagedOwner is owner for a staged ACL. It ignores topics that moved groups only read: staging takes no read access.
func (b Binding) stagedOwner(moved ownership.Applications) ownership.Owner {
	if b.Type == kmsg.ACLResourceTypeTopic {
		return moved.WriteACL(b.resource().names())
	}
	return b.owner(moved)
}

// excludeMoved removes from the input the ACLs of moved applications, and the changes that could take access from them. It
// returns those held changes. before holds the differences of the last pass: a removal stays held after the moved topic was
// deleted, since its application may recreate the topic.
func (in *input) excludeMoved(moved ownership.Applications, before map[Binding]reason) map[Binding]reason {
	held := in.heldCreations(moved)
	wanted := xslices.SetOf(slices.Concat(in.immediate, in.staged))
	immediate := xslices.SetOf(in.immediate)
	onTarget := xslices.SetOf(in.target)
	replaced := func(b Binding) bool {
		return b.Deny && slices.ContainsFunc(sortedBindings(held), func(o Binding) bool { return o.Deny && o.includes(b) })
	}
	removals := make(map[Binding]reason)
	for b, m := range in.marks {
		owner := b.owner(moved)
		if wanted[b] && !immediate[b] {
			owner = b.stagedOwner(moved)
		}
		wouldRemove := onTarget[b] && m != staged && m != removedByOther && !immediate[b] && (!wanted[b] || m != inherited)
		if wouldRemove && (owner != ownership.Source || before[b].Cause == neededByMoved || replaced(b)) {
			removals[b] = reason{Cause: neededByMoved}
		}
		revoked := owner == ownership.Both && !onTarget[b] && m != staged && (!wanted[b] || m != pending) // the stored mark keeps the ACL from being recreated
		if revoked && wanted[b] {
			removals[b] = reason{Cause: movedRevoked}
		}
		if _, isHeld := removals[b]; isHeld || revoked || owner == ownership.Target {
			delete(in.marks, b)
		}
	}
	maps.Copy(held, removals)
	excluded := func(b Binding) bool { _, isHeld := held[b]; return isHeld || b.owner(moved) == ownership.Target }
	in.immediate, in.staged = slices.DeleteFunc(in.immediate, excluded), slices.DeleteFunc(in.staged, excluded)
	return held
}

// heldCreations returns the new DENYs that could hit a moved application, and the new ALLOWs that would allow too much without them.
func (in *input) heldCreations(moved ownership.Applications) map[Binding]reason {
	onTarget := xslices.SetOf(in.target)
	fresh := xslices.Filter(in.immediate, func(b Binding) bool {
		return !onTarget[b] && (in.marks[b] == 0 || in.marks[b] == pending) && b.owner(moved) != ownership.Target
	})
	denials := xslices.Filter(fresh, func(b Binding) bool { return b.Deny && b.owner(moved) == ownership.Both })
	held := make(map[Binding]reason)
	for _, b := range fresh {
		if slices.ContainsFunc(denials, func(denial Binding) bool { return denial == b || !b.Deny && denial.limits(b) }) {
			held[b] = reason{Cause: movedDenied}
		}
	}
	return held
}

// limits reports whether a DENY may apply to a request that an ALLOW allows.
func (b Binding) limits(allow Binding) bool {
	r, o := b.resource(), allow.resource()
	return r.Type == o.Type && (b.Principal == allow.Principal || b.Principal == everyUser || allow.Principal == everyUser) &&
		(r.covers(o.Name) || o.covers(r.Name))
}

// stillSyncedItems returns an item for each ACL of a wave's applications that is still synced from the source.
func (p *Part) stillSyncedItems(wave ownership.Applications) (items []drift.Item) {
	for _, b := range sortedBindings(p.o.Journal.all()) {
		if b.owner(wave) == ownership.Both {
			items = append(items, drift.Item{Kind: drift.ACL, Name: b.String(), State: drift.InSync})
		}
	}
	return items
}

// Demote undoes a discarded wave in the journal only. The next pass may then stage again the ACLs that waves have created, and
// make the removals that were held for the discarded applications. The ACLs of applications that stay moved are kept.
func (p *Part) Demote(ctx context.Context, discarded, moved ownership.Applications) error {
	changes := make(map[Binding]mark)
	for b := range p.o.Journal.promoted() {
		if b.stagedOwner(moved) == ownership.Source {
			changes[b] = created
		}
	}
	found := p.o.Journal.findings()
	found.releaseHolds(func(b Binding) bool { return b.owner(discarded) != ownership.Source })
	return p.o.Journal.store(ctx, changes, found)
}

// releaseHolds forgets the matching held removals. The next pass holds again those that a moved application still needs.
func (f findings) releaseHolds(match func(Binding) bool) {
	maps.DeleteFunc(f.differs, func(b Binding, r reason) bool { return r.Cause == neededByMoved && match(b) })
}
