package api

import "lockstep/internal/model"

// RuleCounts counts the records that rules did not copy as they were, since the process started.
type RuleCounts struct {
	Filtered   int64 `json:"filtered"`    // rejected by keep
	NotSampled int64 `json:"not_sampled"` // outside the sample
	Tombstoned int64 `json:"tombstoned"`  // rejected by keep or sample_by on a compacted topic
	Dropped    int64 `json:"dropped"`     // unreadable, under on_error: drop
	// OlderLanes counts the lanes whose mirror holds records from before their rules or mask key last changed.
	OlderLanes int `json:"older_lanes"`
}

// CountRules adds up the lanes' counts. It returns nil if no lane has any rules.
func CountRules(lanes ...model.LaneStatus) (sum *RuleCounts) {
	for i := range lanes {
		r := lanes[i].Rules
		if r == nil {
			continue
		}
		if sum == nil {
			sum = new(RuleCounts)
		}
		sum.Filtered += r.Filtered
		sum.NotSampled += r.NotSampled
		sum.Tombstoned += r.Tombstoned
		sum.Dropped += r.Dropped
		if r.Older {
			sum.OlderLanes++
		}
	}
	return sum
}

// MaskCount says how often a mask has found its field in a topic, since the processes that copy it started.
type MaskCount struct {
	Link    string `json:"link"`
	Topic   string `json:"topic"`   // the name on the source
	Mask    string `json:"mask"`    // its path, or "tag NAME"
	Checked int64  `json:"checked"` // kept records; for a mask of the value, without tombstones
	Matched int64  `json:"matched"` // those that have the field, or whose schema has it
	Warning bool   `json:"warning"` // records were checked, none matched, and the field may have arrived under another name
}

// CountMasks adds up the lanes' counts for each topic and mask.
func CountMasks(lanes []model.LaneStatus) (out []MaskCount) {
	for _, t := range model.RulesByTopic(lanes) {
		for _, m := range t.Masks {
			out = append(out, MaskCount{Link: t.Link, Topic: t.Topic, Mask: m.Mask, Checked: m.Checked, Matched: m.Matched, Warning: m.Checked > 0 && m.Matched == 0 && !m.Harmless})
		}
	}
	return out
}

// EntryCount counts the kept records of a topic that held something which an entry of their rule was not written for.
type EntryCount struct {
	Link       string `json:"link"`
	Topic      string `json:"topic"`       // the name on the source
	Entry      string `json:"entry"`       // an entry of allow, or a mask as in MaskCount
	OtherShape int64  `json:"other_shape"` // a value had another shape, and was removed, or hashed in the key
	Unread     int64  `json:"unread"`      // the mask has ** or a tag, and a value that it could not search was removed, or hashed in the key
}

// CountEntries adds up the lanes' counts for each topic and entry that has counted a record.
func CountEntries(lanes []model.LaneStatus) (out []EntryCount) {
	for _, t := range model.RulesByTopic(lanes) {
		for _, e := range t.Entries {
			out = append(out, EntryCount{Link: t.Link, Topic: t.Topic, Entry: e.Entry, OtherShape: e.OtherShape, Unread: e.Unread})
		}
	}
	return out
}
