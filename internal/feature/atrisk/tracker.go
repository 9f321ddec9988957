package atrisk

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
)

const (
	// maxPending bounds the observations that wait for a backlog. The oldest stay, so that one is reached at any lag.
	maxPending = 16
	// observeTimeout bounds the requests of one observation.
	observeTimeout = 10 * time.Second
)

// Tracker observes the source, and stores an observation once it is copied. It is for one goroutine at a time.
type Tracker struct {
	Source  *kafka.Cluster
	Log     *Log
	Cursors func() Cursors // the stored ones

	parts   []kafka.Part  // of the last observation; nil after an error
	pending []Observation // oldest first
}

// Step takes an observation of the topics that the link copies, and stores the newest one that is copied. cluster is the id that
// the source must have, or "". moved are the topics of completed waves.
func (t *Tracker) Step(ctx context.Context, cluster string, selects func(topic string) bool, moved map[string]bool) error {
	copies := func(topic string) bool { return selects(topic) && !moved[topic] }
	if err := t.storeCopied(ctx, copies); err != nil { // first, since a source that has just failed may not respond
		return err
	}
	o, err := t.observe(ctx, cluster, copies)
	if err != nil {
		t.parts = nil
		return err
	}
	o.Topics = slices.DeleteFunc(o.Topics, func(t Topic) bool { return moved[t.Name] })
	for _, name := range slices.Sorted(maps.Keys(moved)) { // also those that the source no longer has
		o.Topics = append(o.Topics, Topic{Name: name, Moved: true})
	}
	t.pending = append(t.pending[:min(len(t.pending), maxPending-1)], o)
	return t.storeCopied(ctx, copies)
}

func (t *Tracker) storeCopied(ctx context.Context, copies func(topic string) bool) error {
	cursors := t.Cursors()
	for i, o := range slices.Backward(t.pending) {
		if o.Copied(cursors, copies) {
			t.pending = t.pending[i+1:]
			return t.Log.store(ctx, o)
		}
	}
	return nil
}

func (t *Tracker) observe(ctx context.Context, cluster string, copies func(topic string) bool) (Observation, error) {
	ctx, cancel := context.WithTimeout(ctx, observeTimeout)
	defer cancel()
	var o Observation
	if t.parts == nil {
		if _, err := t.listPartitions(ctx, cluster, copies); err != nil {
			return o, err
		}
	}
	before := t.Cursors()
	stable := t.Source.ListOffsets(ctx, t.parts, kafka.AtEnd, true)
	others, err := t.listPartitions(ctx, cluster, copies)
	if err != nil {
		return o, err
	}
	ends := t.Source.ListOffsets(ctx, t.parts, kafka.AtEnd, false)
	for _, p := range t.parts {
		if err := errors.Join(stable[p].Err, ends[p].Err); err != nil {
			return o, fmt.Errorf("list the end offsets of %s: %w", p, err)
		}
		if n := len(o.Topics); n == 0 || o.Topics[n-1].Name != p.Topic {
			o.Topics = append(o.Topics, Topic{Name: p.Topic, ID: p.ID})
		}
		topic := &o.Topics[len(o.Topics)-1]
		if ends[p].Offset < before.of(*topic, int(p.Partition)) {
			return o, fmt.Errorf("%s ends before its lane's cursor, so it is not the log that was copied", p)
		}
		topic.Stable = append(topic.Stable, stable[p].Offset)
		topic.Ends = append(topic.Ends, ends[p].Offset)
	}
	o.Topics = append(o.Topics, others...) // last, so that their records rarely change
	return o, nil
}

// listPartitions sets t.parts, in order. It includes partitions that have no lane yet. It returns the topics that are not copied.
func (t *Tracker) listPartitions(ctx context.Context, cluster string, copies func(topic string) bool) (others []Topic, _ error) {
	meta, err := t.Source.Metadata(ctx)
	if err != nil {
		return nil, err
	}
	if cluster != "" && meta.ClusterID != cluster {
		return nil, errors.New("the source is not the cluster that was copied")
	}
	t.parts = nil
	for _, name := range slices.Sorted(maps.Keys(meta.Topics)) {
		switch topic := meta.Topics[name]; {
		case topic.Internal:
		case !copies(name):
			others = append(others, Topic{Name: name})
		case topic.Err != nil:
			return nil, fmt.Errorf("describe topic %s: %w", name, topic.Err)
		default:
			t.parts = append(t.parts, logscan.PartsOf(topic)...)
		}
	}
	return others, nil
}
