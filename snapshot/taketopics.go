package snapshot

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"

	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/topicsync/configs"
)

// topics takes over what the metadata says.
func (t *taker) topics(meta kafka.Meta) {
	t.s.Topics = make([]Topic, 0, len(meta.Topics))
	hidden := make(map[string]error)
	for _, name := range slices.Sorted(maps.Keys(meta.Topics)) {
		m := meta.Topics[name]
		if m.Err != nil {
			hidden[name] = m.Err
			continue
		}
		out := Topic{Name: name, Partitions: make([]Partition, len(m.Parts))}
		if !m.ID.IsZero() {
			out.ID = m.ID.String()
		}
		for i, p := range m.Parts {
			out.Partitions[i].Partition = p.Partition
			out.Replication = max(out.Replication, len(p.Replicas))
		}
		t.s.Topics = append(t.s.Topics, out)
	}
	t.some(Topics, "topic", hidden)
}

// ends asks for the start and the end of every log.
func (t *taker) ends(ctx context.Context) {
	var parts []kafka.Part
	for i := range t.s.Topics { // not by value: settings writes to the same topics
		for _, p := range t.s.Topics[i].Partitions {
			parts = append(parts, kafka.Part{Topic: t.s.Topics[i].Name, Partition: p.Partition})
		}
	}
	var start, end map[kafka.Part]kafka.Offset
	var wg sync.WaitGroup
	wg.Go(func() { start = t.c.ListOffsets(ctx, parts, kafka.AtStart, false) })
	wg.Go(func() { end = t.c.ListOffsets(ctx, parts, kafka.AtEnd, false) })
	wg.Wait()
	errs := make(map[string]error)
	for i := range t.s.Topics {
		topic := &t.s.Topics[i]
		for j := range topic.Partitions {
			p := &topic.Partitions[j]
			key := kafka.Part{Topic: topic.Name, Partition: p.Partition}
			from, to := start[key], end[key]
			if err := cmp.Or(from.Err, to.Err); err != nil {
				errs[key.String()] = err
				continue
			}
			p.Start, p.End = &from.Offset, &to.Offset
		}
	}
	t.some(Topics, "the start and end offsets of", errs)
}

// topicsAtOnce bounds how many topics' settings are in memory as the brokers send them: some thirty for each topic, of
// which few are its own.
const topicsAtOnce = 1000

// settings reads the topics' settings. What the brokers apply to nearly all topics is kept once.
func (t *taker) settings(ctx context.Context) {
	errs := make(map[string]error)
	t.s.Defaults = make(map[string]string)
	for some := range slices.Chunk(t.s.Topics, topicsAtOnce) {
		names := xslices.Map(some, func(topic Topic) string { return topic.Name })
		read := configs.Read(ctx, t.c, names, nil, true)
		for i := range some {
			topic, s := &some[i], read[names[i]]
			if s.Err != nil {
				errs[topic.Name] = s.Err
				continue
			}
			topic.Settings, topic.Inherited = s.Explicit, inherited(s, t.s.Defaults)
		}
	}
	t.some(Configs, "topic", errs)
}

// inherited returns the defaults of a topic that are others than those that are known, and adds those that are not known.
func inherited(s configs.Settings, defaults map[string]string) map[string]string {
	var out map[string]string
	for key, value := range s.Effective {
		if _, explicit := s.Explicit[key]; explicit {
			continue
		}
		known, ok := defaults[key]
		switch {
		case !ok:
			defaults[key] = value
		case known != value:
			if out == nil {
				out = make(map[string]string)
			}
			out[key] = value
		}
	}
	return out
}
