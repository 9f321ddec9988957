package acl

import (
	"errors"
	"maps"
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
	allows = slices.DeleteFunc(allows, Binding.closes)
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
	operations := b.Operation == allow.Operation || b.Operation == kmsg.ACLOperationAll || allow.Operation == kmsg.ACLOperationAll
	implied := b.Operation == kmsg.ACLOperationDescribe || b.Operation == kmsg.ACLOperationDescribeConfigs && allow.Operation == kmsg.ACLOperationAlterConfigs
	return b.sharesHost(allow) && (operations || implied) && b.limits(allow)
}

// Withheld returns why an ACL must not be created while one of the failed DENYs is missing; nil if none limits it.
func Withheld(b Binding, failed []Binding) error {
	if n := slices.IndexFunc(failed, func(denial Binding) bool { return denial.Deny && !b.Deny && denial.overrides(b) }); n >= 0 {
		return errors.New("it would allow too much without the ACL " + failed[n].String())
	}
	return nil
}

// withdrawLimited stages the ALLOWs that Lockstep has created if an unmatched DENY should limit them, so that the plan removes them.
func (in *input) withdrawLimited() {
	failed := slices.Collect(maps.Keys(in.unmatched))
	in.immediate = slices.DeleteFunc(in.immediate, func(b Binding) bool {
		limited := in.marks[b] == created && Withheld(b, failed) != nil
		if limited {
			in.staged = append(in.staged, b)
		}
		return limited
	})
}

// replaces reports whether a DENY denies everything that an old one does. Only then can the old one stay without locking
// applications out after a promotion, which removes no ACL.
func (b Binding) replaces(old Binding) bool {
	if b.Principal == everyUser {
		b.Principal = old.Principal
	}
	if b.includesHost(old) {
		b.Host = old.Host
	}
	if b.Operation == kmsg.ACLOperationAll {
		b.Operation = old.Operation
	}
	return b.includes(old)
}
