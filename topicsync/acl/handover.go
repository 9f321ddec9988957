package acl

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/base/xslices"
	"lockstep/topicsync/drift"
)

// HandOver makes the reverse link, whose journal is to, the owner of the ACLs that this link had synced; see drift.Handover.
// ALLOWs that were revoked since the failover are deleted on the old source here. The operator has confirmed that, whereas the
// reverse link would hold a mass removal, and keep the ACLs of a deleted topic.
func (p *Part) HandOver(ctx context.Context, h drift.Handover, to *Journal) ([]drift.Item, error) {
	if !h.Forth.ACLs.Sync && !h.Back.ACLs.Sync {
		return nil, nil
	}
	onOldSource, oldErr := readOrdinary(ctx, p.o.Source)
	live, liveErr := Read(ctx, p.o.Target)
	outdated := p.o.Journal.labelsOfSynced(live)
	onNewSource := ordinary(xslices.Filter(live, func(b Binding) bool { return !slices.Contains(outdated, b) }))
	forth, forthErr := newWorld(drift.Scope{Link: h.Forth}, nil, nil)
	back, backErr := newWorld(drift.Scope{Link: h.Back, Topics: h.Topics}, nil, nil)
	if err := errors.Join(oldErr, liveErr, forthErr, backErr); errors.Is(err, kerr.SecurityDisabled) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	m := handoverInput{Handover: h, forward: forth, reverse: back, onOldSource: xslices.SetOf(onOldSource), onNewSource: back.selected(onNewSource), users: back.topicPrincipals(onNewSource, nil),
		oldBroad: broadOf(onOldSource)}
	m.newBroad = broadOf(sortedBindings(m.onNewSource))
	if h.Forth.ACLs.Sync {
		m.atFailover = back.selected(p.o.Journal.synced())
	}
	if to != nil {
		m.marks = to.all()
	}
	pl := m.plan()
	if h.DryRun {
		return pl.sortedItems(), nil
	}
	found := to.findings()
	found.releaseHolds(func(Binding) bool { return true }) // the applications that the reverse link's waves moved are back
	for group := range p.o.Journal.findings().syncedGroups {
		if name, ok := forth.Group(group); ok {
			found.syncedGroups[name] = true // the old source's group is not foreign, even if the new source has lost its copy
		}
	}
	if err := to.store(ctx, pl.newMarks, found); err != nil {
		return nil, err
	}
	_ = Remove(ctx, p.o.Target, outdated) // if one stays, the reverse link still keeps its own access
	done := make(map[Binding]mark)
	for n, err := range Remove(ctx, p.o.Source, pl.remove) {
		if err != nil {
			return nil, fmt.Errorf("delete ACL %q on cluster %s: %w", pl.remove[n], p.o.Source.Name(), err)
		}
		done[pl.remove[n]] = 0
	}
	return pl.sortedItems(), to.storeMarks(ctx, done)
}

// synced returns the ACLs that the target has or once had in common with the source, under the target's names.
func (j *Journal) synced() []Binding {
	out := slices.Collect(maps.Keys(j.findings().shared))
	for b, m := range j.all() {
		if m == created || m == inherited || m == removedByOther {
			out = append(out, b)
		}
	}
	return out
}

// labelsOfSynced returns the labels of those of Lockstep's own ALLOWs on the target that the source has granted too. With its label,
// such an ALLOW would count as revoked.
func (j *Journal) labelsOfSynced(target []Binding) []Binding {
	synced := xslices.SetOf(j.synced())
	return xslices.Filter(sortedBindings(ownACLs(target)), func(b Binding) bool {
		isLabel := b.Host == labelHost
		b.Host = wildcard
		return isLabel && synced[b]
	})
}

// selects reports whether an ACL of the source may apply to a selected topic or group, or is on a transactional id. A fence and
// a closing ACL are never selected.
func (w World) selects(b Binding) (ok bool) {
	switch b.Type {
	case kmsg.ACLResourceTypeTopic:
		_, ok = w.Topic(b.Name)
	case kmsg.ACLResourceTypeGroup:
		_, ok = w.Group(b.Name)
	default:
		return b.Type == kmsg.ACLResourceTypeTransactionalId
	}
	return (ok || b.resource().wide()) && !isFence(b) && !b.closes()
}

// selected returns the ACLs that the link selects, under the target's names, neither narrowed nor staged.
func (w World) selected(source []Binding) map[Binding]bool {
	out := make(map[Binding]bool)
	for _, b := range source {
		if t, ok := w.withTargetName(b); ok && w.selects(b) {
			out[t] = true
		}
	}
	return out
}

// handoverInput holds the three sets of ACLs that a failback merges. All have the old source's names.
type handoverInput struct {
	drift.Handover
	forward, reverse         World
	atFailover               map[Binding]bool // the ACLs that the forward link had synced
	onOldSource, onNewSource map[Binding]bool // the current ACLs
	oldBroad, newBroad       broadACLs
	users                    principals       // of the copied topics
	marks                    map[Binding]mark // the reverse link's, from before its own failover
}

// plan returns the reverse link's new marks, and the ACLs to delete on the old source. It is pure.
func (m handoverInput) plan() plan {
	p := plan{newMarks: make(map[Binding]mark), items: make(map[Binding]*drift.Item)}
	for b, was := range m.marks {
		switch {
		case m.onOldSource[b], b.closes(), was == staged, was == pending:
		case m.Replaced, b.onOneOf(m.Lost), m.onNewSource[b] && m.Forth.ACLs.Sync && m.forward.syncsType(b): // lost, or granted again
			p.newMarks[b] = 0
		default:
			p.newMarks[b] = removedByOther
		}
	}
	copies := invert(m.reverse.Topics)
	for b := range m.onNewSource {
		if m.atFailover[b] || m.concerns(b, copies) {
			m.planPresent(&p, b)
		}
	}
	for b := range m.atFailover {
		if !m.onNewSource[b] {
			m.planRevoked(&p, b)
		}
	}
	return p
}

func (w World) syncsType(b Binding) bool { return b.Type != kmsg.ACLResourceTypeGroup || w.WithGroups }

// concerns reports whether an ACL matters to the clients of copied topics.
func (m handoverInput) concerns(b Binding, copies map[string]string) bool {
	if b.Type == kmsg.ACLResourceTypeTransactionalId || b.Type == kmsg.ACLResourceTypeGroup && b.resource().wide() {
		return m.users.has(b.Principal)
	}
	return !b.resource().wide() || coversOneOf(b, copies)
}

// planPresent plans an ACL that the new source has.
func (m handoverInput) planPresent(p *plan, b Binding) {
	by, covered := m.oldBroad.covering(b)
	lost := m.Replaced || b.onOneOf(m.Lost)
	switch {
	case m.onOldSource[b]:
		m.inherit(p, b)
	case m.atFailover[b] && covered && (m.onNewSource[by] || !m.atFailover[by]): // the link derived b from a broader ACL, which stays
		p.newMarks[b] = inherited
	case p.newMarks[b] == removedByOther, m.atFailover[b] && !covered && !lost && m.marks[b] != pending:
		p.newMarks[b] = removedByOther
		p.items[b] = &drift.Item{Kind: drift.ACL, Name: b.String(), Source: drift.Text("set"), State: drift.Kept}
	default:
		if m.atFailover[b] && covered { // a resumed failback no longer sees the broader ACL
			p.newMarks[b] = pending
		}
		p.items[b] = &drift.Item{Kind: drift.ACL, Name: b.String(), Source: drift.Text("set"), State: m.changeState(b)}
	}
}

// planRevoked plans a synced ACL that the new source no longer has.
func (m handoverInput) planRevoked(p *plan, b Binding) {
	_, stillApplies := m.newBroad.covering(b)
	if stillApplies && (m.marks[b] == created || !m.onOldSource[b]) { // the reverse link derives b from a broader ACL
		return
	}
	i := &drift.Item{Kind: drift.ACL, Name: b.String(), Target: drift.Text("set"), State: m.changeState(b)}
	if m.onOldSource[b] {
		m.inherit(p, b)
		p.items[b] = i
		if i.State == drift.Pending && !b.Deny && !stillApplies { // the reverse link removes the others after creating their replacements
			p.remove = append(p.remove, b)
		}
	}
	if by, covered := m.oldBroad.covering(b); covered && !m.atFailover[by] && !m.onNewSource[by] {
		i.State, i.Why = drift.Missing, by.String()
		p.items[b] = i
	}
}

// inherit marks an ACL as inherited, so that the reverse link may remove it. An ACL that the reverse link had created keeps
// that mark, and so is staged again if it allows writes.
func (m handoverInput) inherit(p *plan, b Binding) {
	if m.marks[b] != created && m.Forth.ACLs.Sync && m.forward.syncsType(b) {
		p.newMarks[b] = inherited
	}
}

// changeState returns Pending if the reverse link syncs ACLs of b's type, and Excluded otherwise.
func (m handoverInput) changeState(b Binding) drift.State {
	if m.Back.ACLs.Sync && m.reverse.syncsType(b) {
		return drift.Pending
	}
	return drift.Excluded
}

// broadACLs are ACLs on several names or operations.
type broadACLs []Binding

func broadOf(bs []Binding) broadACLs {
	return slices.DeleteFunc(slices.Clone(bs), func(b Binding) bool { return !b.resource().wide() && b.Operation != kmsg.ACLOperationAll })
}

// covering returns another ACL that includes b.
func (bs broadACLs) covering(b Binding) (Binding, bool) {
	all := b
	all.Operation = kmsg.ACLOperationAll
	for _, o := range bs {
		if o != b && (o.includes(b) || o.includes(all)) {
			return o, true
		}
	}
	return Binding{}, false
}

// keepInherited protects inherited ACLs from removal by dropping their marks from the input. It applies to those that the
// source still has but Translate does not return, such as a wide ACL that it narrows, and to group ACLs if those are not synced.
func (in *input) keepInherited(w World, source []Binding) {
	wanted := xslices.SetOf(slices.Concat(in.immediate, in.staged))
	has := w.selected(source)
	maps.DeleteFunc(in.marks, func(b Binding, m mark) bool { return m == inherited && !wanted[b] && (has[b] || !w.syncsType(b)) })
}

// shared returns the wanted ACLs that another client has already created on the target.
func (in input) shared() map[Binding]bool {
	out := make(map[Binding]bool)
	onTarget := xslices.SetOf(in.target)
	for _, b := range slices.Concat(in.immediate, in.staged) {
		if m := in.marks[b]; onTarget[b] && m != created && m != pending && m != inherited {
			out[b] = true
		}
	}
	return out
}
