package verify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"golang.org/x/sync/errgroup"

	"lockstep/internal/base/input"
	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
	"lockstep/internal/model"
)

// findLanes returns the selected lanes with their state, topics and offsets, in a few requests for all of them.
//
// The order of the reads matters beside a live link. The maps are read before the end offsets, so that both logs reach the
// cursor. Terms and stops are read after them, so that they explain every record below the target's end.
func (r *run) findLanes(ctx context.Context) ([]*lane, error) {
	srcMeta, err := r.src.Metadata(ctx)
	if err != nil {
		return nil, err
	}
	if err := r.link.State.Barrier(ctx); err != nil {
		return nil, fmt.Errorf("read the state topic: %w", err)
	}
	lanes, err := r.selectLanes(srcMeta)
	if err != nil || len(lanes) == 0 {
		return nil, err
	}
	var g errgroup.Group
	g.Go(func() error { return r.describeSources(ctx, lanes) })
	g.Go(func() error { return r.describeTargets(ctx, lanes) })
	if err := g.Wait(); err != nil {
		return nil, err
	}
	if err := r.link.State.Barrier(ctx); err != nil {
		return nil, fmt.Errorf("read the state topic: %w", err)
	}
	r.own = xslices.Set(r.link.State.Terms(), func(t model.Term) int64 { return t.PID })
	for _, s := range r.link.State.Stops() {
		for _, l := range lanes {
			l.failedOver = l.failedOver || !s.Lifted && (len(s.Topics) == 0 || slices.Contains(s.Topics, l.id.Topic))
		}
	}
	return lanes, nil
}

// selectLanes returns the selected lanes of the state topic, and the selected source partitions that have none.
func (r *run) selectLanes(srcMeta kafka.Meta) ([]*lane, error) {
	ids := r.link.State.Lanes()
	for name, t := range srcMeta.Topics {
		for _, p := range t.Parts {
			ids = append(ids, model.Lane{Link: r.link.Name, Topic: name, Partition: p.Partition})
		}
	}
	slices.SortFunc(ids, model.Lane.Compare)
	ids = slices.Compact(ids)
	selected := xslices.Set(ids, func(id model.Lane) string { return id.Topic })
	maps.DeleteFunc(selected, func(topic string, _ bool) bool { return !r.link.Selects(topic) })
	if len(r.o.Topics) > 0 {
		var err error
		if selected, err = matching(r.link.Name, r.o.Topics, selected); err != nil {
			return nil, err
		}
	}
	var lanes []*lane
	for _, id := range ids {
		if selected[id.Topic] {
			lanes = append(lanes, newLane(r, id))
		}
	}
	return lanes, nil
}

// matching returns those of the link's topics that patterns select. A topic's name is not read as an expression.
func matching(link string, patterns []string, topics map[string]bool) (map[string]bool, error) {
	out := make(map[string]bool)
	for _, pattern := range patterns {
		if topics[pattern] {
			out[pattern] = true
			continue
		}
		found, err := input.Matching(pattern, slices.Collect(maps.Keys(topics)))
		if err != nil {
			return nil, fmt.Errorf("%w: %w", ErrTopics, err)
		}
		if len(found) == 0 {
			return nil, fmt.Errorf("%w: %q matches no source topic that link %s copies", ErrTopics, pattern, link)
		}
		for _, topic := range found {
			out[topic] = true
		}
	}
	return out, nil
}

func (r *run) describeSources(ctx context.Context, lanes []*lane) error {
	logs := xslices.Map(lanes, func(l *lane) *partition { return &l.src })
	logs, err := describe(ctx, r.src, logs)
	if err != nil || r.o.Since.IsZero() {
		return err
	}
	at, _ := logscan.FirstAt(ctx, r.src, partsOf(logs), max(0, r.o.Since.UnixMilli()), false)
	for _, p := range logs {
		p.since = p.offset(at)
		if p.since < 0 {
			p.since = p.log.To
		}
	}
	return nil
}

func (r *run) describeTargets(ctx context.Context, lanes []*lane) error {
	var logs []*partition
	for _, l := range lanes {
		if l.m != nil {
			logs = append(logs, &l.dst)
		}
	}
	_, err := describe(ctx, r.dst, logs)
	return err
}

// partition is one side of a lane.
type partition struct {
	cluster *remote
	part    kafka.Part
	gone    bool  // it does not exist
	log     Range // from the log start offset to the high watermark
	since   int64 // the offset of Options.Since
	cleanup kafka.Cleanup
	err     error
}

// describe fills in partitions of one cluster, and returns those that exist.
func describe(ctx context.Context, c *remote, all []*partition) ([]*partition, error) {
	if len(all) == 0 {
		return nil, nil
	}
	topics := xslices.SortedKeys(all, func(p *partition) string { return p.part.Topic })
	// By name, since a list of all topics omits those that lack an ACL as it omits deleted ones.
	meta, err := c.Metadata(ctx, topics...)
	if err != nil {
		return nil, err
	}
	var found []*partition
	for _, p := range all {
		t := meta.Topics[p.part.Topic]
		switch _, ok := t.Part(p.part.Partition); {
		case ok:
			p.part.ID, found = t.ID, append(found, p)
		case t.Err == nil || errors.Is(t.Err, kerr.UnknownTopicOrPartition):
			p.gone = true
		default:
			p.err = fmt.Errorf("describe topic %s on cluster %s: %w", p.part.Topic, c.Name(), t.Err)
		}
	}
	parts := partsOf(found)
	var cleanups map[string]kafka.Cleanup
	var starts map[kafka.Part]kafka.Offset
	var wg sync.WaitGroup
	wg.Go(func() { cleanups = c.Cleanups(ctx, topics) })
	wg.Go(func() { starts = c.ListOffsets(ctx, parts, kafka.AtStart, false) })
	asked := time.Now()
	ends := c.ListOffsets(ctx, parts, kafka.AtEnd, false)
	c.roundTrip = min(time.Since(asked), 30*nearby)
	wg.Wait()
	for _, p := range found {
		start := p.offset(starts)
		p.cleanup, p.log = cleanups[p.part.Topic], Range{start, max(start, p.offset(ends))}
	}
	return found, nil
}

func partsOf(all []*partition) []kafka.Part {
	return xslices.Map(all, func(p *partition) kafka.Part { return p.part })
}

// offset returns the partition's offset in a response, and keeps the first error in p.err.
func (p *partition) offset(listed map[kafka.Part]kafka.Offset) int64 {
	o := listed[p.part]
	if o.Err != nil {
		p.err = cmp.Or(p.err, fmt.Errorf("list the offsets of %s on cluster %s: %w", p.part, p.cluster.Name(), o.Err))
	}
	return o.Offset
}

// refresh reads the log's offsets again.
func (p *partition) refresh(ctx context.Context) (now Range, err error) {
	if p.gone {
		return Range{}, nil
	}
	parts := []kafka.Part{p.part}
	now = Range{p.offset(p.cluster.ListOffsets(ctx, parts, kafka.AtStart, false)), p.offset(p.cluster.ListOffsets(ctx, parts, kafka.AtEnd, false))}
	p.log.From = max(p.log.From, now.From)
	return now, p.err
}
