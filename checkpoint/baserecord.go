package checkpoint

import (
	"slices"
	"strconv"
	"time"

	"lockstep/internal/outcome"
	"lockstep/internal/statelog"
	"lockstep/offsetsync"
)

// baseValue is the stored form of a group's bases in one topicSlice. Times are Unix milliseconds.
type baseValue struct {
	V     int        `json:"v"`
	Parts []basePart `json:"parts"`
}

// basePart is the stored form of one partition's [Base], which documents the fields.
type basePart struct {
	Partition int32  `json:"p"`
	Source    int64  `json:"src"`
	Next      int64  `json:"next"`
	At        int64  `json:"at"`
	Opening   uint64 `json:"o"`
	// Was holds the prior commits, each as: offset minus Next, milliseconds before At, and Landed as 0 or 1.
	Was     [][3]int64    `json:"was,omitempty"`
	Ahead   bool          `json:"ahead,omitempty"`
	Suspect *suspectValue `json:"suspect,omitempty"`
	// DstGroup is omitted if the group has the same name on the target.
	DstGroup string       `json:"dst_group,omitempty"`
	Past     outcome.Past `json:"past,omitzero"`
	Home     bool         `json:"home,omitempty"`
	Expired  int64        `json:"expired,omitempty"`
}

type suspectValue struct {
	Source  int64  `json:"src"`
	Since   int64  `json:"since"`
	Forever bool   `json:"forever,omitempty"`
	Why     string `json:"why"`
}

// sliceParts is how many partitions share a record. A full record has about 300 kB, and brokers accept 1 MB by default.
const sliceParts = 1000

// topicSlice is the range of a topic's partitions whose bases share one record.
type topicSlice struct {
	topic string
	index int32
}

func sliceOf(k Key) topicSlice { return topicSlice{k.Topic, k.Partition / sliceParts} }

// baseKey returns a record's key. The key of a topic's first slice, usually its only one, has no index.
func baseKey(group string, s topicSlice) string {
	if s.index == 0 {
		return statelog.Key(kindBase, group, s.topic)
	}
	return statelog.Key(kindBase, group, s.topic, strconv.Itoa(int(s.index)))
}

func splitBaseKey(key string) (group string, s topicSlice, ok bool) {
	parts, ok := statelog.SplitKey(key)
	switch {
	case !ok:
		return "", s, false
	case len(parts) == 3:
		return parts[1], topicSlice{parts[2], 0}, true
	case len(parts) != 4:
		return "", s, false
	}
	n, err := strconv.ParseInt(parts[3], 10, 32)
	return parts[1], topicSlice{parts[2], int32(n)}, err == nil && n > 0
}

// encodeBases returns the record for a group's bases in one slice. bases is by partition.
func encodeBases(group string, s topicSlice, bases map[int32]Base) statelog.Entry {
	e := statelog.Entry{Partition: partitionOf(group), Key: baseKey(group, s)}
	if len(bases) == 0 {
		return e // a tombstone
	}
	v := baseValue{V: recordVersion, Parts: make([]basePart, 0, len(bases))}
	for p, b := range bases {
		v.Parts = append(v.Parts, partOf(p, b))
	}
	slices.SortFunc(v.Parts, func(a, b basePart) int { return int(a.Partition) - int(b.Partition) })
	e.Value = statelog.Marshal(v)
	return e
}

func partOf(p int32, b Base) basePart {
	v := basePart{Partition: p, Source: b.Source, Next: b.Next, At: b.At.UnixMilli(), Opening: b.Opening, Ahead: b.Ahead, DstGroup: b.DstGroup, Home: b.Home, Past: b.Past}
	for _, w := range priorToStore(b) {
		landed := int64(0)
		if w.Landed {
			landed = 1
		}
		v.Was = append(v.Was, [3]int64{w.Offset - b.Next, b.At.Sub(w.At).Milliseconds(), landed})
	}
	if !b.Expired.IsZero() {
		v.Expired = b.Expired.UnixMilli()
	}
	if s := b.Suspect; s != nil {
		v.Suspect = &suspectValue{s.Source, s.Since.UnixMilli(), s.Forever, s.Why}
	}
	return v
}

func (v basePart) base() Base {
	b := Base{Source: v.Source, Next: v.Next, At: time.UnixMilli(v.At), Opening: v.Opening, Ahead: v.Ahead, DstGroup: v.DstGroup, Home: v.Home, Past: v.Past}
	for _, w := range v.Was {
		at := b.At.Add(-time.Duration(w[1]) * time.Millisecond)
		b.Was = append(b.Was, Stamped{Offset: v.Next + w[0], At: at, Landed: w[2] != 0})
	}
	if v.Expired != 0 {
		b.Expired = time.UnixMilli(v.Expired)
	}
	if s := v.Suspect; s != nil {
		b.Suspect = &Suspicion{s.Source, time.UnixMilli(s.Since), s.Forever, s.Why}
	}
	return b
}

// decodeBases is the inverse of encodeBases. It returns nil for a tombstone.
func decodeBases(e statelog.Entry) (map[int32]Base, error) {
	if e.Value == nil {
		return nil, nil
	}
	var v baseValue
	if err := offsetsync.DecodeJSON(e.Key, e.Value, &v); err != nil {
		return nil, err
	}
	bases := make(map[int32]Base, len(v.Parts))
	for _, p := range v.Parts {
		bases[p.Partition] = p.base()
	}
	return bases, nil
}
