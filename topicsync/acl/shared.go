package acl

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/base/ownership"
	"lockstep/internal/base/xslices"
	"lockstep/topicsync/drift"
)

// An ACL of the source is "shared" if another client created it on the target: the program that copied the topics before, or a
// tool that declares it on both clusters.

// adopt takes ownership of the shared ACLs on adopted mirrors and on resources other than topics, except those of admins. It
// returns their new marks.
func (in *input) adopt(mirrors map[string]string) map[Binding]mark {
	adopted := make(map[Binding]mark)
	if len(mirrors) == 0 {
		return adopted
	}
	admins := adminsOf(in.target)
	for b := range in.shared() {
		if in.marks[b] == 0 && !admins[b.Principal] && (b.Type != kmsg.ACLResourceTypeTopic || coversOneOf(b, mirrors)) {
			adopted[b] = inherited
		}
	}
	maps.Copy(in.marks, adopted)
	return adopted
}

// adminsOf returns the principals that may change a target's ACLs. Lockstep's user is one of them, and needs its ACLs there
// whatever it may do on the source.
func adminsOf(target []Binding) map[string]bool {
	out := make(map[string]bool)
	for _, b := range target {
		if b.Type == kmsg.ACLResourceTypeCluster && !b.Deny && (b.Operation == kmsg.ACLOperationAlter || b.Operation == kmsg.ACLOperationAll) {
			out[b.Principal] = true
		}
	}
	return out
}

// adoptedMirrors returns the source topics that the link took over from another program, by their names on the target.
func (p *Part) adoptedMirrors(s drift.Scope) map[string]string {
	out := make(map[string]string)
	for _, t := range s.Topics {
		if p.o.Adoptions != nil && p.o.Adoptions.Adopted(t) {
			out[t.Dst] = t.Src
		}
	}
	return out
}

// stillShared returns the shared ACLs of the last pass that stay shared although the source may have lost them. Those of moved
// topics get the zero reason, and are not reported. ALLOWs that only the target has now get targetOnlyAllow.
func (in *input) stillShared(shared map[Binding]bool, moved ownership.Applications) map[Binding]reason {
	out := make(map[Binding]reason)
	onTarget := xslices.SetOf(in.target)
	wanted := xslices.SetOf(slices.Concat(in.immediate, in.staged))
	admins := adminsOf(in.target)
	for b := range shared {
		switch {
		case b.owner(moved) == ownership.Target:
			out[b] = reason{}
		case !onTarget[b], wanted[b], b.Deny, in.marks[b] != 0, admins[b.Principal]:
		case !slices.ContainsFunc(in.source, func(o Binding) bool { return o.includes(b) }):
			out[b] = reason{Cause: targetOnlyAllow}
		}
	}
	return out
}

// markRevoked marks the shared ACLs of the last pass that were revoked on the target, if they serve a moved application. Without a
// mark they would seem new, and be created. It returns those marks.
func (in *input) markRevoked(shared map[Binding]bool, moved ownership.Applications) map[Binding]mark {
	marks := make(map[Binding]mark)
	onTarget := xslices.SetOf(in.target)
	for _, b := range slices.Concat(in.immediate, in.staged) {
		if shared[b] && !onTarget[b] && in.marks[b] == 0 && b.owner(moved) == ownership.Both {
			marks[b] = removedByOther
			in.marks[b] = removedByOther
		}
	}
	return marks
}
