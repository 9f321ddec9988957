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
		found := p.o.Journal.findings()
		maps.Copy(found.own, xslices.SetOf(v.Grants))
		if err = p.o.Journal.store(ctx, nil, found); err == nil {
			err = errors.Join(Create(ctx, p.o.Target, v.Grants)...)
		}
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
// to applications. done holds the pass's changes. It returns the ALLOWs that remain.
func (p *Part) dropOwnAccess(ctx context.Context, pl plan, done map[Binding]mark) map[Binding]bool {
	own := p.o.Journal.findings().own
	if len(own) == 0 {
		return own
	}
	others := xslices.Filter(pl.target, func(b Binding) bool { return !own[b] })
	for b, m := range p.o.Journal.all() { // a broker may not list these yet
		if m != staged {
			others = append(others, b)
		}
	}
	left := indexOf(slices.DeleteFunc(others, func(b Binding) bool { m, changed := done[b]; return changed && m != created }))
	needless := xslices.Filter(sortedBindings(own), func(b Binding) bool { return len(left.over(b.resource()))+len(left.within(b.resource())) == 0 })
	for i, err := range Remove(ctx, p.o.Target, needless) {
		if err == nil { // otherwise the next pass retries
			delete(own, needless[i])
		}
	}
	return own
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
