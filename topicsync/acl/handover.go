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

// HandOver gives the reverse link the ACLs that this link had synced; see drift.Handover. It deletes revoked grants itself: the
// operator has confirmed them, and the reverse link would hold many removals, or those of a deleted topic.
func (p *Part) HandOver(ctx context.Context, h drift.Handover, to *Journal) ([]drift.Item, error) {
	if !h.Forth.ACLs.Sync && !h.Back.ACLs.Sync {
		return nil, nil
	}
	old, oldErr := observe(ctx, p.o.Source)
	live, liveErr := observe(ctx, p.o.Target)
	forth, forthErr := newWorld(drift.Scope{Link: h.Forth}, nil, nil)
	back, backErr := newWorld(drift.Scope{Link: h.Back, Topics: h.Topics}, nil, nil)
	if err := errors.Join(oldErr, liveErr, forthErr, backErr); errors.Is(err, kerr.SecurityDisabled) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	m := merge{Handover: h, forth: forth, back: back, old: xslices.SetOf(old), live: back.selected(live), users: back.users(live, nil),
		oldBroad: broadOf(old)}
	m.liveBroad = broadOf(sortedBindings(m.live))
	if h.Forth.ACLs.Sync {
		m.base = back.selected(p.o.Journal.synced())
	}
	if to != nil {
		m.marks = to.all()
	}
	pl := m.plan()
	if h.DryRun {
		return pl.sorted(), nil
	}
	found := to.findings()
	found.release(func(Binding) bool { return true }) // the applications of its waves are back
	for group := range p.o.Journal.findings().synced {
		if name, ok := forth.Group(group); ok {
			found.synced[name] = true // the old source's group is no stranger, even if the new source has lost its copy
		}
	}
	if err := to.store(ctx, pl.notes, found); err != nil {
		return nil, err
	}
	done := make(map[Binding]mark)
	for n, err := range remove(ctx, p.o.Source, pl.remove) {
		if err != nil {
			return nil, fmt.Errorf("delete ACL %q on cluster %s: %w", pl.remove[n], p.o.Source.Name(), err)
		}
		done[pl.remove[n]] = 0
	}
	return pl.sorted(), to.note(ctx, done)
}

// synced returns the source's ACLs that the target has had.
func (j *Journal) synced() []Binding {
	out := slices.Collect(maps.Keys(j.findings().shared))
	for b, m := range j.all() {
		if m == created || m == inherited || m == away {
			out = append(out, b)
		}
	}
	return out
}

// selects reports whether an ACL of the source may concern what the link selects.
func (w World) selects(b Binding) (ok bool) {
	switch b.Type {
	case kmsg.ACLResourceTypeTopic:
		_, ok = w.Topic(b.Name)
	case kmsg.ACLResourceTypeGroup:
		_, ok = w.Group(b.Name)
	default:
		return b.Type == kmsg.ACLResourceTypeTransactionalId
	}
	return (ok || b.resource().wide()) && !isFence(b)
}

// selected returns those ACLs under the target's names, neither narrowed nor staged.
func (w World) selected(source []Binding) map[Binding]bool {
	out := make(map[Binding]bool)
	for _, b := range source {
		if t, ok := w.renamed(b); ok && w.selects(b) {
			out[t] = true
		}
	}
	return out
}

// merge is what a handover is planned from. All ACLs have the old source's names.
type merge struct {
	drift.Handover
	forth, back         World
	base                map[Binding]bool // synced at the failover
	old, live           map[Binding]bool // on the old and on the new source now
	oldBroad, liveBroad broad
	users               principals       // of the copied topics
	marks               map[Binding]mark // the reverse link's, from before its own failover
}

// plan is pure.
func (m merge) plan() plan {
	p := plan{notes: make(map[Binding]mark), items: make(map[Binding]*drift.Item)}
	for b, was := range m.marks {
		switch {
		case m.old[b], was == staged, was == pending:
		case m.Replaced, b.onOneOf(m.Lost), m.live[b] && m.Forth.ACLs.Sync && m.forth.syncsType(b): // lost, or granted again
			p.notes[b] = 0
		default:
			p.notes[b] = away
		}
	}
	copies := invert(m.back.Topics)
	for b := range m.live {
		if m.base[b] || m.concerns(b, copies) {
			m.present(&p, b)
		}
	}
	for b := range m.base {
		if !m.live[b] {
			m.revoked(&p, b)
		}
	}
	return p
}

func (w World) syncsType(b Binding) bool { return b.Type != kmsg.ACLResourceTypeGroup || w.WithGroups }

// concerns reports whether an ACL matters to the clients of copied topics.
func (m merge) concerns(b Binding, copies map[string]string) bool {
	if b.Type == kmsg.ACLResourceTypeTransactionalId || b.Type == kmsg.ACLResourceTypeGroup && b.resource().wide() {
		return m.users.has(b.Principal)
	}
	return !b.resource().wide() || coversOneOf(b, copies)
}

// present plans an ACL that the new source has.
func (m merge) present(p *plan, b Binding) {
	by, covered := m.oldBroad.covering(b)
	lost := m.Replaced || b.onOneOf(m.Lost)
	switch {
	case m.old[b]:
		m.inherit(p, b)
	case m.base[b] && covered && (m.live[by] || !m.base[by]): // the link had derived it from a broader one, which stays
		p.notes[b] = inherited
	case p.notes[b] == away, m.base[b] && !covered && !lost && m.marks[b] != pending:
		p.notes[b] = away
		p.items[b] = &drift.Item{Kind: drift.ACL, Name: b.String(), Source: drift.Text("set"), State: drift.Kept}
	default:
		if m.base[b] && covered { // a resumed run no longer sees the broader one
			p.notes[b] = pending
		}
		p.items[b] = &drift.Item{Kind: drift.ACL, Name: b.String(), Source: drift.Text("set"), State: m.state(b)}
	}
}

// revoked plans a synced ACL that the new source no longer has.
func (m merge) revoked(p *plan, b Binding) {
	_, stillApplies := m.liveBroad.covering(b)
	if stillApplies && (m.marks[b] == created || !m.old[b]) { // the reverse link derives it
		return
	}
	i := &drift.Item{Kind: drift.ACL, Name: b.String(), Target: drift.Text("set"), State: m.state(b)}
	if m.old[b] {
		m.inherit(p, b)
		p.items[b] = i
		if i.State == drift.Pending && !b.Deny && !stillApplies { // the link removes those after it has created their successors
			p.remove = append(p.remove, b)
		}
	}
	if by, covered := m.oldBroad.covering(b); covered && !m.base[by] && !m.live[by] {
		i.State, i.Why = drift.Missing, by.String()
		p.items[b] = i
	}
}

// inherit lets the reverse link remove an ACL. One that it had created stays so marked, and is staged again if it allows writes.
func (m merge) inherit(p *plan, b Binding) {
	if m.marks[b] != created && m.Forth.ACLs.Sync && m.forth.syncsType(b) {
		p.notes[b] = inherited
	}
}

func (m merge) state(b Binding) drift.State {
	if m.Back.ACLs.Sync && m.back.syncsType(b) {
		return drift.Pending
	}
	return drift.Excluded
}

// broad are ACLs on several names or operations.
type broad []Binding

func broadOf(bs []Binding) broad {
	return slices.DeleteFunc(slices.Clone(bs), func(b Binding) bool { return !b.resource().wide() && b.Operation != kmsg.ACLOperationAll })
}

// covering returns another ACL that includes b.
func (bs broad) covering(b Binding) (Binding, bool) {
	all := b
	all.Operation = kmsg.ACLOperationAll
	for _, o := range bs {
		if o != b && (o.replaces(b) || o.replaces(all)) {
			return o, true
		}
	}
	return Binding{}, false
}

// keepInherited leaves out of the plan the inherited ACLs that the source still has in a form that the link would not write, and
// those that the link does not sync.
func (in *input) keepInherited(w World, source []Binding) {
	wanted, has := xslices.SetOf(slices.Concat(in.now, in.staged)), w.selected(source)
	maps.DeleteFunc(in.marks, func(b Binding, m mark) bool { return m == inherited && !wanted[b] && (has[b] || !w.syncsType(b)) })
}

// shared returns the ACLs that the target is to have, and has from another client.
func (in input) shared() map[Binding]bool {
	out, there := make(map[Binding]bool), xslices.SetOf(in.target)
	for _, b := range slices.Concat(in.now, in.staged) {
		if m := in.marks[b]; there[b] && m != created && m != pending && m != inherited {
			out[b] = true
		}
	}
	return out
}
