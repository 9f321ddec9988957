package configs

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"lockstep/topicsync/drift"
)

// HandOver gives the reverse link the topic configs that this link had synced; see drift.Handover. A topic whose configs may not
// be read is an Unavailable item.
func (p *Part) HandOver(ctx context.Context, h drift.Handover, to *Journal) (items []drift.Item, _ error) {
	forth, forthErr := h.Forth.Configs.Filter()
	back, backErr := h.Back.Configs.Filter()
	if err := cmp.Or(forthErr, backErr); err != nil || !h.Forth.Configs.Sync && !h.Back.Configs.Sync {
		return nil, err
	}
	for topics := range slices.Chunk(h.Topics, chunk) {
		var src, dst []string
		for _, t := range topics {
			src, dst = append(src, t.Src), append(dst, t.Dst)
		}
		live, old := Read(ctx, p.o.Target, src, nil, true), Read(ctx, p.o.Source, dst, nil, true)
		records := make(map[string]Record)
		for _, t := range topics {
			m := merge{Topic: t, old: old[t.Dst], live: live[t.Src], forth: forth, back: back, force: h.Back.Configs.Force}
			if err := cmp.Or(m.old.Err, m.live.Err); drift.Denied(err) {
				items = append(items, drift.Item{Kind: drift.Config, Topic: t.Src, DstTopic: t.Dst, State: drift.Unavailable})
				continue
			} else if err != nil {
				return nil, fmt.Errorf("topic %s: %w", t.Dst, err)
			}
			m.base, _ = p.o.Journal.Of(t.Dst)
			if m.base.Source == nil {
				continue
			}
			var r Record
			if to != nil {
				r = to.recordOf(t.Src, t.Dst, t.DstID, m.old.Explicit)
			}
			records[t.Src] = m.inherit(r)
			items = append(items, m.changes(records[t.Src])...)
		}
		if h.DryRun {
			continue
		}
		if err := to.put(ctx, records); err != nil {
			return nil, err
		}
	}
	return items, nil
}

// merge is one topic of a handover.
type merge struct {
	drift.Topic
	base        Record // of the link that failed over
	old, live   Settings
	forth, back func(key string) bool // whether that link syncs a config
	force       bool                  // the reverse link's configs.force
}

// promoted returns the explicit value that the new source had after its promotion.
func (m merge) promoted(key string) *string {
	return cmp.Or(valueOf(m.base.Others, key), m.base.Written[key].Value)
}

// synced reports whether the promotion left a config as the old source had it.
func (m merge) synced(key string) bool {
	if !m.forth(key) {
		return false
	}
	if m.promoted(key) == nil {
		return !values(m.base.Source).has(key)
	}
	return equivalent(key, m.promoted(key), m.was(key))
}

// was returns the old source's effective value at the failover.
func (m merge) was(key string) *string {
	return cmp.Or(valueOf(m.base.Source, key), valueOf(m.base.Inherited, key))
}

// inherit returns the reverse link's record with the synced values as its own. A value that was changed on the old source since
// then differs from the record, and so is kept.
func (m merge) inherit(r Record) Record {
	written := make(map[string]Base)
	for _, key := range keys(m.old.Explicit, m.base.Source, r.Written) {
		old, was := valueOf(m.old.Explicit, key), valueOf(m.base.Source, key)
		b, stored := r.Written[key]
		switch {
		case (Mirror{Promoted: true}).never(key) != "":
		case stored && (b.is(old) || !m.forth(key)):
			written[key] = b
		case m.forth(key) && equivalent(key, old, valueOf(m.live.Explicit, key)):
			written[key] = Base{Value: old}
		case m.synced(key):
			written[key] = Base{Value: was}
		}
	}
	maps.DeleteFunc(written, func(_ string, b Base) bool { return b.Value == nil && !b.Pending })
	r.Written, r.Source, r.Inherited = written, m.live.Explicit, nil // without Inherited, a pass precedes the first record
	r.Returned = !slices.ContainsFunc(append([]string{KeyCleanup}, retentionKeys...), func(key string) bool {
		old := valueOf(m.old.Effective, key)
		return m.back(key) && !equivalent(key, old, valueOf(m.live.Effective, key)) && !(m.synced(key) && equivalent(key, old, m.was(key)))
	})
	return r
}

// changes returns the configs that differ because one of the clusters has changed them since the failover.
func (m merge) changes(r Record) (items []drift.Item) {
	for _, key := range keys(m.old.Explicit, m.live.Explicit, r.Written) {
		i := drift.Item{Kind: drift.Config, Topic: m.Src, DstTopic: m.Dst, Name: key, State: drift.Pending,
			Source: valueOf(m.live.Explicit, key), Target: valueOf(m.old.Explicit, key)}
		changed := !same(i.Source, m.promoted(key))
		switch {
		case equivalent(key, i.Source, i.Target), (Mirror{Promoted: true}).never(key) != "", !m.forth(key) && !m.back(key),
			!changed && (!m.back(key) || same(i.Target, valueOf(m.base.Source, key))):
			continue
		case !m.back(key):
			i.State = drift.Excluded
		case !r.Written[key].is(i.Target) && !(m.force && i.Source != nil),
			!r.Made && !r.Returned && slices.Contains(retentionKeys, key) && less(m.live.Effective[key], m.old.Effective[key]):
			i.State = drift.Kept
		}
		items = append(items, i)
	}
	return items
}

// others returns Record.Others after a plan. A promotion that is repeated keeps those of the first.
func (s subject) others(p plan) map[string]string {
	if !s.mirror.Promoted {
		return nil
	}
	if s.record.Others != nil {
		return s.record.Others
	}
	out := make(map[string]string)
	for key, value := range s.theirs {
		if !p.record.owns(key, s.theirs) && !p.record.Written[key].Pending {
			out[key] = value
		}
	}
	return out
}
