package configs

import (
	"cmp"
	"context"
	"slices"

	"lockstep/internal/base/xslices"
	"lockstep/topicsync/drift"
)

// Demote makes promoted topics mirrors again. It also undoes the config changes that other clients have made since the promotion.
func (p *Part) Demote(ctx context.Context, s drift.Scope) drift.Outcome {
	s.Order = &drift.Order{}
	for topics := range slices.Chunk(s.Topics, topicsPerCompare) {
		target := Read(ctx, p.o.Target, xslices.Map(topics, func(t drift.Topic) string { return t.Dst }), nil, true)
		records := make(map[string]Record)
		for _, t := range topics {
			r, known := p.o.Journal.Of(t.Src)
			switch {
			case !known, target[t.Dst].Err != nil: // left to the pass below, which reports errors
			case r.DstID.Differs(t.DstID) && r.Made: // the target topic was recreated; Trim makes the new one count as created by Lockstep too
				s.Order.Trim = append(s.Order.Trim, t.Src)
			case s.Link.Configs.Sync:
				records[t.Src] = r.reclaim(target[t.Dst].Explicit)
			}
		}
		if err := p.o.Journal.put(ctx, records); err != nil {
			return drift.Outcome{Condition: drift.Unreachable, Why: err.Error()}
		}
	}
	return p.Pass(ctx, s)
}

// reclaim returns the record with the configs that were changed since the promotion marked as written by Lockstep, so that a
// pass may overwrite them.
func (r Record) reclaim(explicit map[string]string) Record {
	written := make(map[string]Base)
	for _, key := range sortedKeys(explicit, r.Written, r.Others) {
		current := valueOf(explicit, key)
		base, ours := r.Written[key]
		switch unchanged := same(current, cmp.Or(valueOf(r.Others, key), base.Value)); {
		case unchanged && ours:
			written[key] = base
		case !unchanged && current != nil:
			written[key] = Base{Value: current}
		}
	}
	r.Written = written
	return r
}
