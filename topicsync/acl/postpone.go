package acl

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/base/xslices"
	"lockstep/topicsync/drift"
)

// postpone returns bs without the changes that must wait for a DENY that could not be created, and says so in their items.
func (p plan) postpone(bs, failed []Binding, waits func(denial, b Binding) bool) []Binding {
	return slices.DeleteFunc(bs, func(b Binding) bool {
		n := slices.IndexFunc(failed, func(denial Binding) bool { return waits(denial, b) })
		if n >= 0 {
			p.items[b].Does = ""
			p.items[b].Why = "it waits for an ACL that could not be created: " + failed[n].String()
		}
		return n >= 0
	})
}

// refuseLimitedBy marks the items of the ALLOWs that a promotion leaves out, since it cannot create the DENYs that limit them.
func (p plan) refuseLimitedBy(failed []Binding) {
	_, allows := splitDenies(p.create)
	created := xslices.SetOf(p.postpone(slices.Clone(allows), failed, Binding.overrides))
	for _, b := range allows {
		if i := p.items[b]; !created[b] {
			i.State, i.Side = drift.Refused, drift.Target
			i.Effect = effectIfMissing(b)
		}
	}
}

// overrides is limits, but also compares hosts and operations. Most ALLOWs imply DESCRIBE, and ALTER_CONFIGS implies DESCRIBE_CONFIGS.
func (b Binding) overrides(allow Binding) bool {
	hosts := b.Host == allow.Host || b.Host == wildcard || allow.Host == wildcard
	operations := b.Operation == allow.Operation || b.Operation == kmsg.ACLOperationAll || allow.Operation == kmsg.ACLOperationAll
	implied := b.Operation == kmsg.ACLOperationDescribe || b.Operation == kmsg.ACLOperationDescribeConfigs && allow.Operation == kmsg.ACLOperationAlterConfigs
	return hosts && (operations || implied) && b.limits(allow)
}

// replaces reports whether a DENY denies everything that an old one does. Only then can the old one stay without locking
// applications out after a promotion, which removes no ACL.
func (b Binding) replaces(old Binding) bool {
	if b.Principal == everyUser {
		b.Principal = old.Principal
	}
	if b.Host == wildcard {
		b.Host = old.Host
	}
	if b.Operation == kmsg.ACLOperationAll {
		b.Operation = old.Operation
	}
	return b.includes(old)
}
