package acl

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/base/grants"
	"lockstep/internal/base/xslices"
	"lockstep/topicsync/drift"
)

// labelHost is an address that no client has: it is reserved for documentation. An ALLOW for it labels the same one for all hosts as
// Lockstep's own, for every link that reads the cluster.
const labelHost = "192.0.2.0"

// closingACL allows nothing, but ends allow.everyone.if.no.acl.found for a topic. A link syncs it to a mirror that would otherwise
// have no ACL, although its source topic has some.
func closingACL(topic string) Binding {
	return entry{Principal: "User:lockstep-closed", Host: labelHost, Operation: kmsg.ACLOperationDescribe}.on(fenceACL(topic).resource())
}

func (b Binding) closes() bool { return b == closingACL(b.Name) }

// closingACLs returns those that the mirrors need. source are all ACLs of the source but its fences. An ACL that is about to be
// created is relied on only the first time, and not for a mirror that is closed already.
func (in input) closingACLs(s drift.Scope, source []Binding) (out []Binding) {
	own, wanted := ownACLs(in.target), xslices.SetOf(in.immediate)
	guarded, now := indexOf(source), indexOf(in.target)
	lasting := indexOf(xslices.Filter(withoutFences(in.target), func(b Binding) bool {
		return !own[b] && !b.closes() && (in.marks[b] == 0 || wanted[b])
	}))
	coming := indexOf(xslices.Filter(in.immediate, func(b Binding) bool { return in.marks[b] == 0 && !b.onSubnet() }))
	stillClosed := xslices.Filter(s.Copied, func(t drift.Topic) bool {
		return slices.ContainsFunc(now.over(closingACL(t.Dst).resource()), func(b Binding) bool { return in.marks[b] != 0 })
	})
	for _, t := range slices.Concat(s.Topics, stillClosed) {
		b := closingACL(t.Dst)
		r := b.resource()
		if len(guarded.over(closingACL(t.Src).resource())) > 0 && len(lasting.over(r)) == 0 && (len(now.over(r)) > 0 || len(coming.over(r)) == 0) {
			out = append(out, b)
		}
	}
	return slices.DeleteFunc(unique(out), func(b Binding) bool { return b.onOneOf(s.Orphans) })
}

// withLabels returns each ALLOW after its label.
func withLabels(allows []Binding) (out []Binding) {
	for _, b := range allows {
		label := b
		label.Host = labelHost
		out = append(out, label, b)
	}
	return out
}

// ownACLs returns the labels among a cluster's ACLs, and the ALLOWs that they label.
func ownACLs(have []Binding) map[Binding]bool {
	own := make(map[Binding]bool)
	for _, b := range have {
		if b.Host == labelHost && !b.Deny && !b.closes() {
			own[b] = true
			b.Host = wildcard
			own[b] = true
		}
	}
	return own
}

// keepOwnAccess creates the ALLOWs that Lockstep's user needs before a plan is applied. It returns the changes that must not be
// made, with the reason.
func (p *Part) keepOwnAccess(ctx context.Context, s drift.Scope, pl plan) map[Binding]error {
	if len(pl.create)+len(pl.remove) == 0 {
		return nil
	}
	needs := make(Needs)
	needs.Add(s.Link, grants.Target)
	if s.Promotes() && !partial(s) {
		needs.releaseTransactionalIDs()
	}
	create := xslices.Filter(pl.create, func(b Binding) bool { return pl.unmatched[b] == nil })
	v, err := p.guard.Check(ctx, Change{Have: pl.target, Create: create, Remove: pl.remove}, needs)
	if len(v.Grants) > 0 {
		err = errors.Join(Create(ctx, p.o.Target, v.Grants)...)
	}
	if err == nil || s.Promotes() { // applications must not wait for their ACLs because of a check
		return v.Rejected
	}
	waiting := make(map[Binding]error)
	for _, b := range pl.create {
		waiting[b] = err
	}
	maps.Copy(waiting, v.Rejected)
	return waiting
}

// dropOwnAccess deletes the ALLOWs of keepOwnAccess whose resources have lost their other ACLs, since they would keep those closed
// to applications. done holds the pass's changes.
func (p *Part) dropOwnAccess(ctx context.Context, pl plan, done map[Binding]mark) {
	own := ownACLs(pl.target)
	if len(own) == 0 {
		return
	}
	others := xslices.Filter(pl.target, func(b Binding) bool { return !own[b] })
	for b, m := range p.o.Journal.all() { // a broker may not list these yet
		if m != staged {
			others = append(others, b)
		}
	}
	left := indexOf(slices.DeleteFunc(others, func(b Binding) bool { m, changed := done[b]; return changed && m != created }))
	needless := xslices.Filter(sortedBindings(own), func(b Binding) bool { return len(left.over(b.resource()))+len(left.within(b.resource())) == 0 })
	// An ALLOW without its label would count as an operator's. After an error, the next pass retries.
	allows := xslices.Filter(needless, func(b Binding) bool { return b.Host != labelHost })
	for n, err := range Remove(ctx, p.o.Target, allows) {
		if err == nil {
			allows[n].Host = labelHost
		}
	}
	_ = Remove(ctx, p.o.Target, xslices.Filter(allows, func(b Binding) bool { return b.Host == labelHost }))
}

// exceptRejected calls send for the ACLs that are not rejected, and returns one error or nil for each of bs.
func exceptRejected(bs []Binding, rejected map[Binding]error, send func([]Binding) []error) []error {
	sent := send(xslices.Filter(bs, func(b Binding) bool { return rejected[b] == nil }))
	errs := make([]error, len(bs))
	for i, b := range bs {
		if errs[i] = rejected[b]; errs[i] == nil {
			errs[i] = sent[0]
			sent = sent[1:]
		}
	}
	return errs
}
