// Package shifts says for each topic of a link with offsets: preserve whether its mirror has the source's offsets, and stores
// which shifts an operator has acknowledged. It reads only the state topic. Start with compare.go.
package shifts

import (
	"maps"
	"slices"

	"lockstep/config"
	"lockstep/internal/model"
	"lockstep/offsetsync"
)

// Observed is what a caller knows about a lane, beyond its stored state.
type Observed struct {
	Reason model.Reason
	Landed *offsetsync.LaneState // the stored state, extended by the target's log; optional
}

// Compare returns the offsets of the selected source topics, or nil if the link maps offsets. partitions counts the partitions of
// topics whose lanes may be missing from lanes.
func (l *Log) Compare(link config.Link, partitions map[string]int, lanes map[model.Lane]Observed) *model.Offsets {
	if l == nil || !link.PreservesOffsets() {
		return nil
	}
	return l.CompareAny(link, partitions, lanes)
}

// CompareAny is Compare also for a link that maps offsets, whose shifts matter only to some of Connect's sinks. It is never nil.
func (l *Log) CompareAny(link config.Link, partitions map[string]int, lanes map[model.Lane]Observed) *model.Offsets {
	if l == nil {
		return &model.Offsets{}
	}
	counts := make(map[string]int, len(partitions))
	maps.Copy(counts, partitions)
	for id, seen := range lanes {
		if seen.Reason != model.ReasonSourceDeleted {
			counts[id.Topic] = max(counts[id.Topic], int(id.Partition)+1)
		}
	}
	out := &model.Offsets{}
	for _, topic := range slices.Sorted(maps.Keys(counts)) {
		first := model.Lane{Link: link.Name, Topic: topic}
		if selected, _ := link.Selects(topic); selected && lanes[first].Reason != model.ReasonSourceDeleted {
			add(out, l.compareTopic(first, max(1, counts[topic]), lanes, link.PreservesOffsets()))
		}
	}
	return out
}

func (l *Log) compareTopic(id model.Lane, partitions int, lanes map[model.Lane]Observed, preserves bool) model.TopicOffsets {
	t := model.TopicOffsets{Topic: id.Topic, State: model.OffsetsEqual}
	ack, covered := l.acks.Get(id.Topic)
	covered = covered && !(ack.Mapped && preserves)
	pending := 0
	for id.Partition = range int32(partitions) {
		st, started := l.view.Lane(id)
		if !started || st.Fault != nil || voidsMap(lanes[id].Reason) {
			pending++
			continue
		}
		covered = covered && !ack.Identity.Differs(st.Opening.Identity)
		if s := shiftOf(st, lanes[id].Landed); s != (model.Shift{}) {
			t.Partitions = append(t.Partitions, model.PartitionShift{Partition: id.Partition, Shift: s.By, EqualFrom: s.EqualFrom, Cause: s.Cause})
		}
	}
	switch {
	case Worst(t).Shift != 0:
		t.State = model.OffsetsShifted
		if covered {
			t.Acknowledged = &ack.ShiftAck
		}
	case pending > 0:
		t.State = model.OffsetsPending
	case len(t.Partitions) > 0:
		t.State = model.OffsetsEqualFrom
	}
	t.Detail = describe(t, pending)
	return t
}

// voidsMap reports whether a lane with this reason has a stored map that no longer describes the two logs.
func voidsMap(r model.Reason) bool {
	return slices.Contains([]model.Reason{model.ReasonTargetLost, model.ReasonRecreated, model.ReasonSourceReplaced, model.ReasonSourceTruncated,
		model.ReasonDiverged, model.ReasonPlanLost, model.ReasonStateLost}, r)
}

// shiftOf includes the records that were copied after the stored cursor. What follows the last of them on the target, such as the
// seal of an unfinished failover, has shifted nothing.
func shiftOf(stored offsetsync.LaneState, landed *offsetsync.LaneState) model.Shift {
	if landed != nil && landed.Map != nil && landed.Opening.N == stored.Opening.N && landed.Cursor.Count > stored.Cursor.Count {
		if last, ok := landed.Map.Newest(landed.Cursor.Src - 1); ok {
			stored = *landed
			stored.Cursor.Src, stored.Cursor.Dst = last.Src+1, last.Dst+1
		}
	}
	return stored.Shift()
}

func add(o *model.Offsets, t model.TopicOffsets) {
	o.Topics = append(o.Topics, t)
	switch {
	case t.Acknowledged != nil:
		o.Acknowledged++
	case t.State == model.OffsetsShifted:
		o.Shifted++
	case t.State == model.OffsetsPending:
		o.Pending++
	case t.State == model.OffsetsEqualFrom:
		o.EqualFrom++
	default:
		o.Equal++
	}
}

// Counts returns o without its topics. o may be nil.
func Counts(o *model.Offsets) *model.Offsets {
	if o == nil {
		return nil
	}
	counts := *o
	counts.Topics = nil
	return &counts
}
