package acl

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/base/grants"
	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/topicsync/drift"
)

// Guard keeps changes of a cluster's ACLs from locking Lockstep's own user out. That takes a DENY, the removal of an ALLOW or,
// with allow.everyone.if.no.acl.found, a resource's first ACL.
type Guard struct {
	Cluster *kafka.Cluster

	tried    []client
	triedAt  time.Time
	standing standing
}

// trialLifetime is how long the result of a trial is used. Without it, each pass would repeat the trial for a rejected change.
const trialLifetime = 10 * time.Minute

// Change is a change of a cluster's ACLs.
type Change struct {
	Have, Create, Remove []Binding
}

// Verdict says how a Change can be made.
type Verdict struct {
	// Grants keep the access that Lockstep's user has, and add none. They include their labels, and must be created first.
	Grants []Binding
	// Rejected are the ACLs that must not be created or removed, with the reason.
	Rejected map[Binding]error
}

// errLockout is wrapped by every error in Verdict.Rejected.
var errLockout = errors.New("lockstep would lose its own access")

// Check returns the verdict on a change. If the change may concern Lockstep's user, Check briefly creates ACLs of its own.
func (g *Guard) Check(ctx context.Context, c Change, needs Needs) (Verdict, error) {
	login, _ := g.Cluster.Principal() // without it, only the principals in the ACLs are tried
	clients := c.candidates(login)
	before := indexOf(c.Have)
	isFirst := func(b Binding) bool { return slices.ContainsFunc(needs.under(b), before.leavesOpen) }
	mayTake := func(b Binding) bool { return slices.Contains(clients, b.client()) && len(needs.vital(b)) > 0 }
	denials, _ := splitDenies(c.Create)
	takes := slices.ContainsFunc(slices.Concat(denials, c.namedRemovals()), mayTake)
	closes := slices.ContainsFunc(c.Create, isFirst)
	if !takes && !(closes && mayBeOpen(ctx, g.Cluster)) {
		return Verdict{}, nil
	}
	if !slices.Equal(clients, g.tried) || time.Since(g.triedAt) > trialLifetime {
		s, err := try(ctx, g.Cluster, g.Cluster, c.Have, clients)
		if err != nil {
			return Verdict{}, err
		}
		g.standing = s
		g.tried = clients
		g.triedAt = time.Now()
	}
	v := g.standing.judge(c, needs)
	v.Grants = withLabels(v.Grants)
	return v, nil
}

// namedRemovals returns the removed ALLOWs of single users. One of all users is revoked whatever it costs Lockstep.
func (c Change) namedRemovals() []Binding {
	return xslices.Filter(c.Remove, func(b Binding) bool { return !b.Deny && b.Principal != everyUser })
}

// candidates returns the clients whose ACLs may apply to Lockstep's user, sorted: all users, the cluster's admins, its login, and
// the parts of that to which brokers usually map a certificate's subject or a Kerberos principal.
func (c Change) candidates(login string) []client {
	parts := strings.FieldsFunc(strings.ToLower(login), func(r rune) bool { return strings.ContainsRune(":=,/@", r) })
	admins := adminsOf(c.Have)
	found := make(map[client]bool)
	if login != "" {
		found[client{login, wildcard}] = true
	}
	for _, b := range slices.Concat(c.Have, c.Create) {
		name := strings.ToLower(strings.TrimPrefix(b.Principal, "User:"))
		if b.Principal == everyUser || admins[b.Principal] || strings.EqualFold(b.Principal, login) || slices.Contains(parts, name) {
			found[b.client()] = true
			found[client{b.Principal, wildcard}] = true
		}
	}
	return slices.SortedFunc(maps.Keys(found), func(a, b client) int { return strings.Compare(a.principal+" "+a.host, b.principal+" "+b.host) })
}

// judge returns the verdict on a change. It is pure.
func (s standing) judge(c Change, needs Needs) Verdict {
	v := Verdict{Rejected: make(map[Binding]error)}
	before, added := indexOf(c.Have), indexOf(c.Create)
	for _, b := range c.Create {
		if hit := needs.vital(b); b.Deny && s.is[b.client()] && len(hit) > 0 {
			v.Rejected[b] = fmt.Errorf("%w to %s, and no ALLOW overrides a DENY: name the applications' users in it, or make lockstep's user a super user", errLockout, hit[0].subject())
		} else if s.open {
			var own []Binding
			own, v.Rejected[b] = s.keepAccess(needs.under(b), before, added)
			v.Grants = append(v.Grants, own...)
		}
	}
	maps.DeleteFunc(v.Rejected, func(_ Binding, err error) bool { return err == nil })
	granted := indexOf(v.Grants)
	v.Grants = slices.DeleteFunc(unique(v.Grants), func(b Binding) bool {
		_, covered := broadACLs(granted.over(b.resource())).covering(b)
		return covered
	})
	removed := xslices.SetOf(c.Remove)
	after := indexOf(xslices.Filter(slices.Concat(c.Have, c.Create, v.Grants), func(b Binding) bool { return !removed[b] && v.Rejected[b] == nil }))
	for _, b := range c.namedRemovals() {
		for _, n := range needs.vital(b) {
			reopens := s.open && after.leavesOpen(n) && len(after.within(n.resource)) == 0
			if s.is[b.client()] && !reopens && !s.allows(after, n.resource, n.operation) {
				v.Rejected[b] = n.lost()
			}
		}
	}
	return v
}

// keepAccess returns the ALLOWs that replace the user's access to resources without ACLs. A wide ALLOW gets only the operations
// that the user has wherever ACLs already exist below it. The error names a vital need that this leaves unmet.
func (s standing) keepAccess(needs []need, before, added index) (own []Binding, _ error) {
	principal := s.principal()
	for _, n := range xslices.Filter(needs, before.leavesOpen) {
		guarded := before.within(n.resource)
		widens := func(op kmsg.ACLOperation) bool {
			return slices.ContainsFunc(guarded, func(r resource) bool { return !s.allows(before, r, op) })
		}
		switch {
		case principal != "" && !widens(kmsg.ACLOperationAll):
			own = append(own, entry{Principal: principal, Host: wildcard, Operation: kmsg.ACLOperationAll}.on(n.resource))
		case principal != "" && !widens(n.operation):
			own = append(own, entry{Principal: principal, Host: wildcard, Operation: n.operation}.on(n.resource))
		case n.vital && !s.allows(added, n.resource, n.operation):
			return nil, fmt.Errorf("allow.everyone.if.no.acl.found ends with a resource's first ACL, so %w", n.lost())
		}
	}
	return own, nil
}

// principal returns the name under which the brokers know the user; "" if it is unknown.
func (s standing) principal() string {
	for c, applies := range s.is {
		if applies && c.principal != everyUser {
			return c.principal
		}
	}
	return ""
}

// allows reports whether an ALLOW gives the user an operation on all of a resource.
func (s standing) allows(acls index, r resource, op kmsg.ACLOperation) bool {
	return slices.ContainsFunc(acls.over(r), func(b Binding) bool { return !b.Deny && s.is[b.client()] && b.bearsOn(op) })
}

// lost returns the error for a need that a change would leave unmet.
func (n need) lost() error {
	name := grants.Name{Text: n.Name, Prefixed: n.Pattern == kmsg.ACLResourcePatternTypePrefixed}
	return fmt.Errorf("%w to %s; %s", errLockout, n.subject(), drift.Grant("All", grants.Named(resourceTypes[n.Type], name)))
}

// index finds ACLs by their resources.
type index struct {
	on   map[resource][]Binding
	wide []Binding
}

func indexOf(bs []Binding) index {
	return index{xslices.Group(bs, Binding.resource), xslices.Filter(bs, func(b Binding) bool { return b.resource().wide() })}
}

// over returns the ACLs that cover all of a resource.
func (x index) over(r resource) []Binding {
	return slices.Concat(x.on[r], xslices.Filter(x.wide, func(b Binding) bool { return b.resource().includes(r) }))
}

// within returns the resources with ACLs that a wide resource includes.
func (x index) within(r resource) []resource {
	if !r.wide() {
		return nil
	}
	return xslices.Filter(slices.Collect(maps.Keys(x.on)), r.includes)
}

// leavesOpen reports whether some of a need's names may have no ACL.
func (x index) leavesOpen(n need) bool { return len(x.over(n.resource)) == 0 }
