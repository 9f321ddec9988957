package failover

import (
	"cmp"
	"context"
	"sync"
	"time"

	"lockstep/checkpoint"
	"lockstep/internal/feature/connect"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/offsetsync"
)

// listing holds the topics, log start offsets and groups of a reachable source. A field that could not be read is nil, and the
// stored inventory is used instead.
type listing struct {
	meta     *kafka.Meta
	starts   map[kafka.Part]kafka.Offset
	groups   *checkpoint.Picture
	excluded []string // groups that the link does not sync
	sinks    connect.Found
	// metaErr and groupsErr say why meta and groups are nil, or groups is incomplete.
	metaErr, groupsErr error
}

// listTimeout bounds listing a source that has just been reachable, and the plan's searches in the records of either cluster.
const listTimeout = 4 * time.Second

// listSource lists the source's topics and groups, and the log start offsets of parts.
func (s *Standby) listSource(ctx context.Context, parts []kafka.Part) (l listing) {
	ctx, cancel := context.WithTimeout(ctx, sourceLimit(ctx, listTimeout))
	defer cancel()
	var wg sync.WaitGroup
	wg.Go(func() {
		meta, err := s.Src.Metadata(ctx)
		l.metaErr = err
		if err == nil {
			l.meta = &meta
		}
	})
	if len(parts) > 0 {
		wg.Go(func() { l.starts = s.Src.ListOffsets(ctx, parts, kafka.AtStart, false) })
	}
	if s.Link.Groups.Sync && len(s.Link.Groups.Include) > 0 {
		groups, err := s.observeGroups(ctx)
		l.groupsErr = err
		if err == nil {
			l.groups = &groups.Picture
			l.excluded = groups.excluded
			l.sinks = groups.sinks
			l.groupsErr = groups.Incomplete()
		}
	}
	wg.Wait()
	return l
}

// hasUnstoredChanges reports whether the source has a change that the state topic lacks: a new selected partition, a group's
// first committed offset in a selected partition, or a rewound committed offset. It ignores groups with stored unsynced offsets.
func (l listing) hasUnstoredChanges(p *Picture, stored Inventory, bases map[string]map[checkpoint.Key]checkpoint.Base) bool {
	selects := selector(p.Link)
	if l.meta != nil {
		for name, t := range l.meta.Topics {
			if len(t.Parts) > stored.Topics[name].Partitions && selects(name) {
				return true
			}
		}
	}
	if l.groups == nil {
		return false
	}
	for name, g := range l.groups.Groups {
		for k, c := range g.Offsets {
			if base, synced := bases[name][k]; (!synced || c.Offset < base.Source) && len(stored.Groups[name].Unsynced) == 0 && selects(k.Topic) {
				return true
			}
		}
	}
	return false
}

// heartbeatWait is longer than the three seconds between two heartbeats of a node.
const heartbeatWait = 4 * time.Second

// awaitHeartbeat waits until deadline for a heartbeat of a copying node that follows last.
func (s *Standby) awaitHeartbeat(ctx context.Context, last offsetsync.Beat, deadline time.Time) bool {
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	for {
		changed := s.View.Changed()
		if !s.View.LastCopying("").Seen.Equal(last.Seen) {
			return true
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return false
		}
	}
}

// apply merges the listing into p. topics are those of a wave, or empty for the whole link.
func (l listing) apply(p *Picture, topics []string) {
	p.Unlisted = cmp.Or(l.metaErr, l.groupsErr)
	if l.meta != nil {
		var grown time.Time // stays zero without a running node, since new partitions are then not mere lag
		if p.linkRunning() {
			grown = p.At
		}
		p.Inventory = p.Inventory.withMetadata(*l.meta, grown)
		narrow(p.Inventory.Topics, topics)
	}
	if l.groups != nil {
		p.Link = l.sinks.Apply(p.Link)
		p.Inventory = p.Inventory.withObserved(*l.groups, l.excluded, selector(p.Link))
	}
	for i := range p.Lanes {
		lane := &p.Lanes[i]
		if start, ok := l.starts[kafka.Part{Topic: lane.Topic, Partition: lane.Partition}]; ok && start.Err == nil {
			lane.Seen.Start, lane.Seen.StartKnown = start.Offset, true
		}
		if l.meta != nil && lane.Found {
			lane.checkSourceID(l.meta.Topics[lane.Topic].ID)
		}
	}
}

// checkSourceID corrects a node's last report by the id that the source topic has now. The topic may have been recreated since, or restored.
func (l *Lane) checkSourceID(now model.TopicID) {
	switch copied := l.State.Opening.Identity.Src; {
	case copied.Differs(now):
		l.markStopped(model.ReasonRecreated)
	case copied == now && !now.IsZero() && (l.deleted() || l.Seen.Reason == model.ReasonRecreated):
		l.Seen.State = ""
		l.Seen.Reason = ""
		l.Seen.Since = time.Time{}
	}
}
