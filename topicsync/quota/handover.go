package quota

import (
	"context"
	"errors"

	"lockstep/topicsync/drift"
)

// HandOver gives the reverse link the quotas that this link had synced; see drift.Handover. slowed are those that the failover
// has throttled on the old source: they count with their former values.
func (p *Part) HandOver(ctx context.Context, h drift.Handover, to *Journal, slowed []Slowed) ([]drift.Item, error) {
	if !h.Forth.Quotas.Sync && !h.Back.Quotas.Sync {
		return nil, nil
	}
	old, oldErr := observe(ctx, p.o.Source)
	live, liveErr := observe(ctx, p.o.Target)
	if err := errors.Join(oldErr, liveErr); err != nil {
		return nil, err
	}
	for _, s := range slowed {
		if l := s.limit(); old[l] == trickle {
			if delete(old, l); s.Was != nil {
				old[l] = *s.Was
			}
		}
	}
	in := input{link: h.Back.Name, source: live, target: old, own: p.o.Own, confirm: len(old), bases: make(map[limit]base)}
	if to != nil {
		in.bases = to.all()
	}
	var notes map[limit]*base
	if h.Forth.Quotas.Sync && !h.Replaced {
		notes = in.inherit(p.o.Journal.all())
	}
	items := in.plan().sorted()
	for n, i := range items {
		if i.State == drift.Pending && !h.Back.Quotas.Sync {
			items[n].State = drift.Excluded
		}
	}
	if h.DryRun {
		return items, nil
	}
	return items, to.note(ctx, notes)
}

// inherit replaces the bases by the values that both clusters had last, and returns the changes to store.
func (in input) inherit(synced map[limit]base) map[limit]*base {
	notes := make(map[limit]*base)
	for _, l := range in.limits() {
		switch old, was := value(in.target, l), synced[l]; {
		case l.entity.of(in.own):
		case old != nil && same(old, value(in.source, l)):
			notes[l] = &base{Value: old, Found: in.bases[l].Found}
		case was.Value != nil && !was.Pending:
			notes[l] = &base{Value: was.Value, Found: in.bases[l].Found}
		case old == nil:
			notes[l] = nil
		}
	}
	for l, b := range notes {
		if delete(in.bases, l); b != nil {
			in.bases[l] = *b
		}
	}
	return notes
}
