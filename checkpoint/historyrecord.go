package checkpoint

import (
	"strconv"
	"time"

	"lockstep/internal/statelog"
	"lockstep/offsetsync"
)

// This file holds the state topic's records for [History], which `lockstep groups history` shows. Each record is a moment: a
// snapshot of one group's committed offsets in one topic. Its key ends in one of keepMoments slot numbers. Slots are reused,
// so compaction bounds the history's size.

// momentValue is the stored form of a moment. At is in Unix milliseconds.
type momentValue struct {
	V     int          `json:"v"`
	At    int64        `json:"at"`
	Mark  bool         `json:"mark,omitempty"` // taken around an unusualChange, such as a rewind, and so retained longer
	Parts []momentPart `json:"parts"`
}

// momentPart holds one partition's offsets; -1 means none or unknown.
type momentPart struct {
	Partition  int32 `json:"p"`
	Source     int64 `json:"src"`             // committed on the source
	Translated int64 `json:"tr"`              // Source, translated by the offset map
	Target     int64 `json:"dst"`             // committed on the target
	State      State `json:"state,omitempty"` // omitted for synced
}

// momentEntry is the record of a slot, without a value: its tombstone.
func momentEntry(t groupTopic, slot int) statelog.Entry {
	return statelog.Entry{Partition: partitionOf(t.group), Key: statelog.Key(kindHistory, t.group, t.topic, strconv.Itoa(slot))}
}

func splitMomentKey(key string) (t groupTopic, slot int, ok bool) {
	parts, ok := statelog.SplitKey(key)
	if !ok || len(parts) != 4 {
		return t, 0, false
	}
	slot, err := strconv.Atoi(parts[3])
	return groupTopic{parts[1], parts[2]}, slot, err == nil
}

func encodeMoment(t groupTopic, m moment) statelog.Entry {
	v := momentValue{V: recordVersion, At: m.at.UnixMilli(), Mark: m.unusual, Parts: make([]momentPart, len(m.partitions))}
	for i, s := range m.partitions {
		v.Parts[i] = momentPart{s.partition, s.source, s.translated, s.target, s.state}
		if s.state == StateSynced {
			v.Parts[i].State = ""
		}
	}
	e := momentEntry(t, m.slot)
	e.Value = statelog.Marshal(v)
	return e
}

// decodeMoment is the inverse of encodeMoment. For a tombstone it sets only the slot.
func decodeMoment(e statelog.Entry, slot int) (moment, error) {
	m := moment{slot: slot}
	if e.Value == nil {
		return m, nil
	}
	var v momentValue
	if err := offsetsync.DecodeJSON(e.Key, e.Value, &v); err != nil {
		return m, err
	}
	m.at = time.UnixMilli(v.At)
	m.unusual = v.Mark
	m.partitions = make([]partitionOffsets, len(v.Parts))
	for i, p := range v.Parts {
		m.partitions[i] = partitionOffsets{p.Partition, p.Source, p.Translated, p.Target, p.State}
		if p.State == "" {
			m.partitions[i].state = StateSynced
		}
	}
	return m, nil
}
