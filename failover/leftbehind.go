package failover

import (
	"context"
	"slices"

	"lockstep/internal/base/waiting"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/atrisk"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
)

// An observation covers only the topics that the link copies. The uncopied records of any other can belong to transactions that no
// range lists.

// completeness says whether a mirror has all that the source has in its topic.
type completeness int

const (
	mirrorUnknown completeness = iota
	mirrorComplete
	mirrorBehind
)

// leftBehind returns the topics that the observation does not cover, and whose mirrors may lack part of a transaction.
func (j *job) leftBehind(lanes []Lane, o atrisk.Observation, now map[string]completeness) []string {
	transactional := j.Seen.TransactionalTopics()
	copies := j.stillCopied()
	moved := j.HandedOver()
	waves := j.observed.waves
	cursors := j.storedCursors()
	topicLanes := xslices.Group(lanes, func(l Lane) string { return l.Topic })
	topics := append(xslices.SortedKeys(j.View.Lanes(), func(id model.Lane) string { return id.Topic }), j.WaveTopics()...)
	slices.Sort(topics)
	return xslices.Filter(slices.Compact(topics), func(topic string) bool {
		own := topicLanes[topic]
		switch {
		case copies(topic) && !slices.ContainsFunc(own, func(l Lane) bool { return l.deleted() }): // only its mirror can be lost
			return transactional[topic] && (len(own) == 0 || slices.ContainsFunc(own, func(l Lane) bool { return l.Seen.Reason == model.ReasonTargetLost }))
		case now[topic] == mirrorComplete, moved[topic] && o.Covers(cursors, topic), waves[topic].drained && now[topic] != mirrorBehind:
			return false
		}
		return transactional[topic] || moved[topic] && waves[topic].lacking // its first transaction may be among the uncopied records
	})
}

// compareWithSource returns the completeness of the lanes' topics. It uses the high watermarks, because committed records can wait
// behind an open transaction. Without them, a node's last report can still show that a mirror is behind.
func (j *job) compareWithSource(ctx context.Context, lanes []Lane) map[string]completeness {
	var ends map[kafka.Part]kafka.Offset
	if len(lanes) > 0 && j.observed.Source == nil {
		ctx, done := waiting.Optional(ctx, sourceTimeout)
		defer done()
		ends = j.Src.ListOffsets(ctx, sourceParts(lanes), kafka.AtEnd, false)
	}
	out := make(map[string]completeness)
	for topic, own := range xslices.Group(lanes, func(l Lane) string { return l.Topic }) {
		complete := len(own) >= j.observed.Inventory.Topics[topic].Partitions
		var behind bool
		for _, l := range own {
			end, listed := ends[kafka.Part{Topic: topic, Partition: l.Partition}]
			known := listed && end.Err == nil && !l.deleted() && !l.Seen.Reason.HidesLag()
			complete = complete && (l.Extra && !l.Found || known && end.Offset == l.State.Cursor.Src)
			behind = behind || known && end.Offset > l.State.Cursor.Src || !known && l.Missing() > 0
		}
		if behind {
			out[topic] = mirrorBehind
		} else if complete {
			out[topic] = mirrorComplete
		}
	}
	return out
}

// stillCopied returns a predicate for the source's topics that the link selects, except those of completed waves.
func (s *Standby) stillCopied() func(topic string) bool {
	topics := s.Inventory.Stored().Topics
	selects := selector(s.Link)
	moved := s.HandedOver()
	return func(topic string) bool {
		_, exists := topics[topic]
		return (exists || topics == nil) && selects(topic) && !moved[topic]
	}
}
