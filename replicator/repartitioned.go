package replicator

import (
	"context"
	"fmt"

	"lockstep/internal/kafka"
	"lockstep/internal/rules"
)

// Repartitioned topics are copied by their masked keys, without lanes (internal/feature/repartition). These methods give that
// copy the link's rules, start, stop_at and rate limit.

// RulesFor returns a source topic's rules, or why it may not be copied. An error is temporary.
func (m *Manager) RulesFor(ctx context.Context, topic, mirror string) (_ *rules.Topic, refused string, _ error) {
	set := m.Rules()
	cleanup := m.compaction(ctx, set, map[string]string{topic: mirror})[topic]
	if cleanup.Err != nil {
		return nil, "", fmt.Errorf("check whether the topic is compacted, which its rule depends on: %w", cleanup.Err)
	}
	r := chooseRules(set, topic, cleanup.Compacted)
	return r.topic, r.refused, nil
}

// StartOffsets returns the offsets at which source partitions are first copied. born is as in Assignment.
func (m *Manager) StartOffsets(ctx context.Context, parts []kafka.Part, born bool) (map[kafka.Part]kafka.Offset, error) {
	if err := m.slicer.storeNow(ctx); err != nil {
		return nil, err
	}
	at := make([]int64, len(parts))
	for i, p := range parts {
		at[i] = m.slicer.startOffset(p.Topic, born)
	}
	return m.slicer.listOffsets(ctx, parts, at), nil
}

// StopAt returns a source topic's stop_at in milliseconds since 1970, and false if it has none.
func (m *Manager) StopAt(topic string) (int64, bool) { return m.slicer.stopAt(m.tuning(), topic) }

// Limit counts n fetched bytes against Tuning.BytesPerSecond, and waits until they are allowed.
func (m *Manager) Limit(ctx context.Context, n int64) { m.fetchers.limit.Wait(ctx, n) }
