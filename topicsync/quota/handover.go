package quota

import (
	"context"
	"errors"

	"lockstep/topicsync/drift"
)

// HandOver makes the reverse link, whose journal is to, the owner of the quotas that this link had synced; see drift.Handover.
// slowed are those that the failover has throttled on the old source: they count with their former values.
func (p *Part) HandOver(ctx context.Context, h drift.Handover, to *Journal, slowed []Slowed) ([]drift.Item, error) {
	if !h.Forth.Quotas.Sync && !h.Back.Quotas.Sync {
		return nil, nil
	}
	onOldSource, oldErr := describeQuotas(ctx, p.o.Source)
	onNewSource, liveErr := describeQuotas(ctx, p.o.Target)
	if err := errors.Join(oldErr, liveErr); err != nil {
		return nil, err
	}
	for _, s := range slowed {
		if l := s.limit(); onOldSource[l] == fenceRate {
			delete(onOldSource, l)
			if s.Was != nil {
				onOldSource[l] = *s.Was
			}
		}
	}
	in := input{link: h.Back.Name, source: onNewSource, target: onOldSource, ownClients: p.o.Own, confirm: len(onOldSource), written: make(map[limit]lastWrite)}
	if to != nil {
		in.written = to.all()
	}
	var updates map[limit]*lastWrite
	if h.Forth.Quotas.Sync && !h.Replaced {
		updates = in.inherit(p.o.Journal.all())
	}
	items := in.plan().sortedItems()
	for n, i := range items {
		if i.State == drift.Pending && !h.Back.Quotas.Sync {
			items[n].State = drift.Excluded
		}
	}
	if h.DryRun {
		return items, nil
	}
	return items, to.store(ctx, updates)
}

// inherit records in in.written, as the reverse link's own writes, the last values that both clusters shared, so that it may
// overwrite them. synced is the forward link's journal. It returns the updates for the reverse link's journal; nil deletes.
func (in input) inherit(synced map[limit]lastWrite) map[limit]*lastWrite {
	updates := make(map[limit]*lastWrite)
	for _, l := range in.limits() {
		switch old, was := value(in.target, l), synced[l]; {
		case l.entity.matchesClient(in.ownClients):
		case old != nil && same(old, value(in.source, l)):
			updates[l] = &lastWrite{Value: old, Found: in.written[l].Found}
		case was.Value != nil && !was.Pending:
			updates[l] = &lastWrite{Value: was.Value, Found: in.written[l].Found}
		case old == nil:
			updates[l] = nil
		}
	}
	for l, b := range updates {
		delete(in.written, l)
		if b != nil {
			in.written[l] = *b
		}
	}
	return updates
}
