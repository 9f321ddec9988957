package atrisk

import (
	"slices"
	"strings"

	"lockstep/internal/model"
	"lockstep/offsetsync"
)

// Observation has the offsets of the link's topics on the source. In the zero value, all records are at risk.
type Observation struct {
	Topics []Topic `json:"topics"` // sorted by name once stored; a topic that the link did not copy has no partitions
}

// Topic has the offsets of one topic, by partition.
type Topic struct {
	Name   string        `json:"t"`
	ID     model.TopicID `json:"id,omitzero"`
	Stable []int64       `json:"s,omitempty"` // last stable offsets; 0 for a partition that was not known yet
	Ends   []int64       `json:"e,omitempty"` // high watermarks
	// Moved says that a wave had ended the copy before the observation, so the transactions of all copied records had ended too.
	Moved bool `json:"m,omitempty"`
}

func (t Topic) equal(o Topic) bool {
	return t.Name == o.Name && t.ID == o.ID && t.Moved == o.Moved && slices.Equal(t.Stable, o.Stable) && slices.Equal(t.Ends, o.Ends)
}

// topic returns the offsets of a topic, or the zero value.
func (o Observation) topic(name string) Topic {
	i, found := slices.BinarySearchFunc(o.Topics, name, func(t Topic, name string) int { return strings.Compare(t.Name, name) })
	if !found {
		return Topic{}
	}
	return o.Topics[i]
}

// Cursors says how far the lanes of one link have copied.
type Cursors struct {
	Link  string
	Lanes map[model.Lane]offsetsync.Mapped
}

// of returns the next source offset to copy, or 0 if no lane has copied from that partition.
func (c Cursors) of(t Topic, partition int) int64 {
	m := c.Lanes[model.Lane{Link: c.Link, Topic: t.Name, Partition: int32(partition)}]
	if m.Map == nil || m.Fault != nil || m.Identity.Src.Differs(t.ID) {
		return 0
	}
	src, _ := m.Map.End()
	return src
}

// Copied reports whether the cursors have reached the high watermarks of the topics that the link copies now. That can become false
// again: a rebuilt partition, or a topic that was selected later, may have the other records of old transactions.
func (o Observation) Copied(c Cursors, copies func(topic string) bool) bool {
	return !slices.ContainsFunc(o.Topics, func(t Topic) bool { return !c.reached(t) && copies(t.Name) })
}

// Covers reports whether the observation has a topic's high watermarks, and the cursors have reached them.
func (o Observation) Covers(c Cursors, topic string) bool { return c.reached(o.topic(topic)) }

func (c Cursors) reached(t Topic) bool {
	for p, end := range t.Ends {
		if c.of(t, p) < end {
			return false
		}
	}
	return len(t.Ends) > 0
}

// Range returns the copied records of a lane that are at risk, given that the observation is copied.
func (o Observation) Range(id model.Lane, st offsetsync.LaneState) model.RecordsAtRisk {
	start, _ := st.Map.Start()
	from := max(start, st.Turned.Src) // the records before a failback were written to the target itself
	if t := o.topic(id.Topic); t.Moved {
		from = max(from, st.Cursor.Src)
	} else if int(id.Partition) < len(t.Stable) && !t.ID.Differs(st.Opening.Identity.Src) {
		from = max(from, t.Stable[id.Partition])
	}
	r := model.RecordsAtRisk{CopiedRange: copiedRange(id.Topic, id.Partition, &st, from, max(from, st.Cursor.Src))}
	r.Records = st.Map.Records(r.TargetFrom, r.TargetTo)
	return r
}

// copiedRange translates the source offsets [from, to). The target's range ends with the last copy, and is empty without one.
func copiedRange(topic string, partition int32, st *offsetsync.LaneState, from, to int64) model.CopiedRange {
	r := model.CopiedRange{SourceRange: model.SourceRange{Topic: topic, Partition: partition, From: from, To: to},
		TargetTopic: st.Opening.Identity.DstTopic, TargetFrom: st.Map.Translate(from).Offset}
	r.TargetTo = r.TargetFrom
	if last, ok := st.Map.Newest(to - 1); ok && last.Src >= from {
		r.TargetTo = last.Dst + 1
	}
	return r
}
