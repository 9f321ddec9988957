package configs

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"lockstep/topicsync/drift"
)

// HandOver makes the reverse link, whose journal is to, the owner of the topic configs that this link had synced; see
// drift.Handover. It returns the configs that have changed since the failover, and an Unavailable item for each topic that
// lacks the ACL to describe them.
func (p *Part) HandOver(ctx context.Context, h drift.Handover, to *Journal) (items []drift.Item, _ error) {
	forwardSyncs, forwardErr := h.Forth.Configs.Filter()
	reverseSyncs, reverseErr := h.Back.Configs.Filter()
	if err := cmp.Or(forwardErr, reverseErr); err != nil || !h.Forth.Configs.Sync && !h.Back.Configs.Sync {
		return nil, err
	}
	for topics := range slices.Chunk(h.Topics, topicsPerCompare) {
		var src, dst []string
		for _, t := range topics {
			src, dst = append(src, t.Src), append(dst, t.Dst)
		}
		newSource := Read(ctx, p.o.Target, src, nil, true)
		oldSource := Read(ctx, p.o.Source, dst, nil, true)
		records := make(map[string]Record)
		for _, t := range topics {
			m := topicHandover{Topic: t, oldSource: oldSource[t.Dst], newSource: newSource[t.Src], forwardSyncs: forwardSyncs, reverseSyncs: reverseSyncs, force: h.Back.Configs.Force}
			if err := cmp.Or(m.oldSource.Err, m.newSource.Err); drift.Denied(err) {
				items = append(items, drift.Item{Kind: drift.Config, Topic: t.Src, DstTopic: t.Dst, State: drift.Unavailable})
				continue
			} else if err != nil {
				return nil, fmt.Errorf("topic %s: %w", t.Dst, err)
			}
			m.forwardRecord, _ = p.o.Journal.Of(t.Dst)
			if m.forwardRecord.Source == nil {
				continue
			}
			var r Record
			if to != nil {
				r = to.recordOf(t.Src, t.Dst, t.DstID, m.oldSource.Explicit)
			}
			records[t.Src] = m.reverseRecord(r)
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

// topicHandover holds one topic's configs at a failback. Topic is the reverse link's: Src is on the new source, Dst on the old one.
type topicHandover struct {
	drift.Topic
	forwardRecord              Record // of the link that failed over
	oldSource, newSource       Settings
	forwardSyncs, reverseSyncs func(key string) bool // whether that link syncs a config
	force                      bool                  // the reverse link's configs.force
}

// promotedValue returns the explicit value that the new source had after its promotion, or nil.
func (m topicHandover) promotedValue(key string) *string {
	return cmp.Or(valueOf(m.forwardRecord.Others, key), m.forwardRecord.Written[key].Value)
}

// syncedAtFailover reports whether the promotion left a config as the old source had it.
func (m topicHandover) syncedAtFailover(key string) bool {
	if !m.forwardSyncs(key) {
		return false
	}
	if m.promotedValue(key) == nil {
		return !values(m.forwardRecord.Source).has(key)
	}
	return equivalent(key, m.promotedValue(key), m.valueAtFailover(key))
}

// valueAtFailover returns the old source's effective value at the failover.
func (m topicHandover) valueAtFailover(key string) *string {
	return cmp.Or(valueOf(m.forwardRecord.Source, key), valueOf(m.forwardRecord.Inherited, key))
}

// reverseRecord returns the reverse link's record with the synced values marked as written by Lockstep. A value that was
// changed on the old source since the failover differs from the record, and so is not overwritten.
func (m topicHandover) reverseRecord(rec Record) Record {
	written := make(map[string]Base)
	for _, key := range sortedKeys(m.oldSource.Explicit, m.forwardRecord.Source, rec.Written) {
		old, atFailover := valueOf(m.oldSource.Explicit, key), valueOf(m.forwardRecord.Source, key)
		b, stored := rec.Written[key]
		switch {
		case (Mirror{Promoted: true}).whyNotSynced(key) != "":
		case stored && (b.matches(old) || !m.forwardSyncs(key)):
			written[key] = b
		case m.forwardSyncs(key) && equivalent(key, old, valueOf(m.newSource.Explicit, key)):
			written[key] = Base{Value: old}
		case m.syncedAtFailover(key):
			written[key] = Base{Value: atFailover}
		}
	}
	maps.DeleteFunc(written, func(_ string, b Base) bool { return b.Value == nil && !b.Pending })
	rec.Written = written
	rec.Source = m.newSource.Explicit
	rec.Inherited = nil // so that Prepare compares the topic before its first record is copied
	rec.Returned = !slices.ContainsFunc(append([]string{KeyCleanup}, retentionKeys...), func(key string) bool {
		old := valueOf(m.oldSource.Effective, key)
		equalNow := equivalent(key, old, valueOf(m.newSource.Effective, key))
		unchangedSinceSync := m.syncedAtFailover(key) && equivalent(key, old, m.valueAtFailover(key))
		return m.reverseSyncs(key) && !equalNow && !unchangedSinceSync
	})
	return rec
}

// changes returns the configs that differ because one of the clusters has changed them since the failover.
func (m topicHandover) changes(r Record) (items []drift.Item) {
	for _, key := range sortedKeys(m.oldSource.Explicit, m.newSource.Explicit, r.Written) {
		i := drift.Item{Kind: drift.Config, Topic: m.Src, DstTopic: m.Dst, Name: key, State: drift.Pending,
			Source: valueOf(m.newSource.Explicit, key), Target: valueOf(m.oldSource.Explicit, key)}
		changed := !same(i.Source, m.promotedValue(key))
		switch {
		case equivalent(key, i.Source, i.Target), (Mirror{Promoted: true}).whyNotSynced(key) != "", !m.forwardSyncs(key) && !m.reverseSyncs(key),
			!changed && (!m.reverseSyncs(key) || same(i.Target, valueOf(m.forwardRecord.Source, key))):
			continue
		case !m.reverseSyncs(key):
			i.State = drift.Excluded
		case !r.Written[key].matches(i.Target) && !(m.force && i.Source != nil),
			!r.Made && !r.Returned && slices.Contains(retentionKeys, key) && lowerLimit(m.newSource.Effective[key], m.oldSource.Effective[key]):
			i.State = drift.Kept
		}
		items = append(items, i)
	}
	return items
}

// otherClientsConfigs returns Record.Others after a plan. A repeated promotion keeps the value of the first.
func (s topicState) otherClientsConfigs(p plan) map[string]string {
	if !s.mirror.Promoted {
		return nil
	}
	if s.record.Others != nil {
		return s.record.Others
	}
	out := make(map[string]string)
	for key, value := range s.dstExplicit {
		if !p.record.owns(key, s.dstExplicit) && !p.record.Written[key].Pending {
			out[key] = value
		}
	}
	return out
}
