package model

import (
	"maps"
	"slices"
)

// MaskCount says how often a mask has found its field.
type MaskCount struct {
	Mask     string // its path, or "tag NAME"
	Checked  int64  // kept records; for a mask of the value, without tombstones
	Matched  int64  // those that have the field, or whose schema has it
	Harmless bool   `json:",omitempty"` // a miss leaves nothing in clear
}

// MaskCounts has one entry for each mask, in the rule's order.
type MaskCounts []MaskCount

// Index returns the position of a mask, or -1.
func (c MaskCounts) Index(mask string) int {
	return slices.IndexFunc(c, func(m MaskCount) bool { return m.Mask == mask })
}

// Add adds the counts of o by name, since lanes of one topic have different masks during a reload.
func (c *MaskCounts) Add(o MaskCounts) {
	for i, m := range o {
		if i >= len(*c) || (*c)[i].Mask != m.Mask {
			i = c.Index(m.Mask)
		}
		if i < 0 {
			*c = append(*c, m)
			continue
		}
		(*c)[i].Checked += m.Checked
		(*c)[i].Matched += m.Matched
	}
}

// TopicRules is the sum of the counts of a topic's lanes.
type TopicRules struct {
	Link, Topic string
	RuleStatus
}

// RulesByTopic adds up the lanes that have rules, in order of link and topic.
func RulesByTopic(lanes []LaneStatus) (out []TopicRules) {
	sums := make(map[Lane]RuleStatus)
	for i := range lanes {
		if l := &lanes[i]; l.Rules != nil {
			topic := Lane{Link: l.Link, Topic: l.Topic}
			sum := sums[topic]
			sum.Add(*l.Rules)
			sums[topic] = sum
		}
	}
	for _, topic := range slices.SortedFunc(maps.Keys(sums), Lane.Compare) {
		out = append(out, TopicRules{topic.Link, topic.Topic, sums[topic]})
	}
	return out
}

// MissingFieldRemedy is the remedy of ReasonUnreadable if a schema lacks a mask's field. Skipping does not help there, because the
// next records have the same schema.
const MissingFieldRemedy = "if the field was renamed, mask its new name too; give optional: true to each mask whose field some schemas lack, and the lane resumes"

// EntryCount counts the kept records that held something which an entry of their rule was not written for.
type EntryCount struct {
	Entry      string // an entry of allow, or a mask as in MaskCount
	OtherShape int64  // a value had another shape, and was removed, or hashed in the key
	Unread     int64  // the mask has ** or a tag, and a value that it could not search was removed, or hashed in the key
}

// EntryCounts has the entries that have counted a record.
type EntryCounts []EntryCount

// Add adds a count to that of its entry.
func (c *EntryCounts) Add(o EntryCount) {
	i := slices.IndexFunc(*c, func(e EntryCount) bool { return e.Entry == o.Entry })
	if i < 0 {
		*c = append(*c, o)
		return
	}
	(*c)[i].OtherShape += o.OtherShape
	(*c)[i].Unread += o.Unread
}

// Clone returns counts that share no memory with s.
func (s RuleStatus) Clone() *RuleStatus {
	s.Masks, s.Entries = slices.Clone(s.Masks), slices.Clone(s.Entries)
	return &s
}
