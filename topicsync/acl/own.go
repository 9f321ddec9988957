package acl

import (
	"context"
	"errors"
	"maps"
	"slices"

	"lockstep/internal/base/grants"
	"lockstep/internal/base/xslices"
	"lockstep/topicsync/drift"
)

// labelHost is an address that no client has: it is reserved for documentation. An ALLOW for it labels the same one for all hosts as
// Lockstep's own, for every link that reads the cluster.
const labelHost = "192.0.2.0"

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
		if b.Host == labelHost && !b.Deny {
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
	v, err := p.guard.Check(ctx, Change{Have: pl.target, Create: pl.create, Remove: pl.remove}, needs)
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
	_ = Remove(ctx, p.o.Target, needless) // the next pass retries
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
