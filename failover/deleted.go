package failover

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/checkpoint"
	"lockstep/internal/feature/linkstate"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/replicator"
)

// markDeleted marks the lanes whose source partition is gone although no node reports that: a node has no lane for a mirror whose topic
// was deleted before the lane opened, or while no node ran. ends are the source's responses, if it is reachable.
func (p *Picture) markDeleted(ends map[kafka.Part]kafka.Offset) {
	if p.Inventory.Topics == nil {
		return
	}
	_, lastSeen := p.asOf()
	for i := range p.Lanes {
		l := &p.Lanes[i]
		if _, listed := p.Inventory.Topics[l.Topic]; listed && !(l.Extra && l.Found && p.Source == nil) {
			continue
		}
		// Absence from the inventory is no proof: a listing omits topics that this user may not describe, and a stored one lacks the newest.
		deleted := errors.Is(ends[kafka.Part{Topic: l.Topic, Partition: l.Partition}].Err, kerr.UnknownTopicOrPartition)
		if p.Source != nil {
			deleted = !l.Found && (l.Seen.Since.IsZero() || lastSeen.Sub(l.Seen.Since) >= newTopicGrace)
		}
		if deleted && !l.deleted() { // deletion replaces any other reason, as on a node
			l.Seen.State = model.StateStopped
			l.Seen.Reason = model.ReasonSourceDeleted
			l.Seen.Since = time.Time{}
		}
	}
}

// deleted reports whether the lane's source partition is gone.
func (l *Lane) deleted() bool { return l.Seen.Reason == model.ReasonSourceDeleted }

// deletedUncopied reports whether the lane's source topic was deleted before the lane ever opened.
func (l *Lane) deletedUncopied() bool { return !l.Found && l.deleted() }

// markDropped marks a running node's lanes of partitions that a recreated source topic does not have.
func (p *Picture) markDropped() {
	for i := range p.Lanes {
		if l := &p.Lanes[i]; l.deleted() {
			n := p.Inventory.Topics[l.Topic].Partitions
			l.Extra = n > 0 && int(l.Partition) >= n
		}
	}
}

// dropRetired removes from p.Hidden the topics that both clusters report as unknown. Such a topic was deleted on both sides
// since a node last reported on it, so its mirror is not missing.
func (s *Standby) dropRetired(ctx context.Context, p *Picture) {
	if len(p.Hidden) == 0 || p.Source != nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, sourceLimit(ctx, sourceTimeout))
	defer cancel()
	src, err := s.Src.Metadata(ctx, p.Hidden...)
	mirrors := s.mirrorNames(linkstate.Scope{Topics: p.Hidden})
	p.Hidden = slices.DeleteFunc(p.Hidden, func(topic string) bool {
		return err == nil && errors.Is(src.Topics[topic].Err, kerr.UnknownTopicOrPartition) &&
			errors.Is(p.Meta.Topics[mirrors[topic]].Err, kerr.UnknownTopicOrPartition)
	})
}

// withoutDeletedSuspects clears the suspect mark of committed offsets that Kafka deleted along with their topic, and returns
// bases. A node may see the offsets vanish before it sees that the topic is gone.
func withoutDeletedSuspects(bases map[string]map[checkpoint.Key]checkpoint.Base, lanes []Lane) map[string]map[checkpoint.Key]checkpoint.Base {
	deleted := make(map[checkpoint.Key]bool)
	for i := range lanes {
		if l := &lanes[i]; l.deleted() || l.Seen.Reason == model.ReasonRecreated {
			deleted[checkpoint.Key{Topic: l.Topic, Partition: l.Partition}] = true
		}
	}
	for group, groupBases := range bases {
		cloned := sync.OnceValue(func() map[checkpoint.Key]checkpoint.Base { return maps.Clone(groupBases) })
		for k, b := range groupBases {
			if deleted[k] && b.Suspect != nil && b.Suspect.Source < 0 {
				b.Suspect = nil
				bases[group] = cloned()
				bases[group][k] = b
			}
		}
	}
	return bases
}

// missingIn reports whether the source's list of topics lacks the lane's partition.
func (l *Lane) missingIn(meta kafka.Meta) bool {
	t := meta.Topics[l.Topic]
	return t.Err == nil && int(l.Partition) >= len(t.Parts)
}

// Ended reports whether an earlier failover has ended a lane. A stored final cursor alone is no proof: if a topic was deleted
// before the failback, its lane keeps that cursor while the link copies again. So a stopped lane has ended only if its topic
// or the whole link ("") is in p.FailedOver.
func (p *Picture) Ended(l *Lane) bool {
	return slices.Contains(p.FailedOver, l.Topic) ||
		l.Found && replicator.Ended(l.State) && (l.Seen.State != model.StateStopped || slices.Contains(p.FailedOver, ""))
}
