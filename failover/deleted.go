package failover

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/internal/kafka"
	"lockstep/internal/model"
)

// markDeleted marks the lanes whose source topic is gone although no node reports that: a node has no lane for a mirror whose topic
// was deleted before the lane opened, or while no node ran. ends are the source's responses, if it is reachable.
func (p *Picture) markDeleted(ends map[kafka.Part]kafka.Offset) {
	if p.Inventory.Topics == nil {
		return
	}
	_, lastSeen := p.asOf()
	for i := range p.Lanes {
		l := &p.Lanes[i]
		if _, listed := p.Inventory.Topics[l.Topic]; listed {
			continue
		}
		// A listing also omits the topics that this user may not describe, and the stored one those of the last seconds.
		deleted := errors.Is(ends[kafka.Part{Topic: l.Topic, Partition: l.Partition}].Err, kerr.UnknownTopicOrPartition)
		if p.Source != nil {
			deleted = !l.Found && (l.Seen.Since.IsZero() || lastSeen.Sub(l.Seen.Since) >= newFor)
		}
		if deleted {
			l.stopAs(model.ReasonSourceDeleted)
		}
	}
}

// deletedUncopied reports whether the lane's source topic was deleted before the lane ever opened.
func (l *Lane) deletedUncopied() bool { return !l.Found && l.Seen.Reason == model.ReasonSourceDeleted }
