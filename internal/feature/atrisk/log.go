package atrisk

import (
	"bytes"
	"context"
	"slices"
	"strconv"
	"strings"

	"lockstep/internal/statelog"
)

const (
	// kind starts the keys stable/I, each with some topics of the observation.
	kind = "stable"
	// partitionsPerRecord ends a record after the topic that reaches it.
	partitionsPerRecord = 1000
)

// record is decoded only when it is asked for, since a start reads thousands of older ones that are not compacted yet.
type record struct {
	Observation
	encoded []byte
}

// decode takes a damaged or newer record for an empty one, which puts more records at risk.
func (r record) decode() (o Observation) {
	if statelog.Version(1).Unmarshal(kind, r.encoded, &o) != nil {
		return Observation{}
	}
	return o
}

// Log keeps the newest copied observation in a link's state topic. Each last stable offset holds alone, so the records need not be
// written atomically.
type Log struct {
	view    statelog.View
	writer  statelog.Writer
	records *statelog.Table[string, record]
}

// NewLog has to be called before the view runs.
func NewLog(view statelog.View, writer statelog.Writer) *Log {
	records := statelog.NewTable(statelog.Named(kind), func(e statelog.Entry) (r *record, _ error) {
		if e.Value != nil {
			r = &record{encoded: bytes.Clone(e.Value)}
		}
		return r, nil
	})
	view.Handle(kind, records.Read)
	return &Log{view, writer, records}
}

// Stored returns the observation. A nil log has the zero one.
func (l *Log) Stored() (all Observation) {
	if l == nil {
		return all
	}
	for _, r := range l.records.All() {
		all.Topics = append(all.Topics, r.decode().Topics...)
	}
	slices.SortFunc(all.Topics, func(a, b Topic) int { return strings.Compare(a.Name, b.Name) })
	return all
}

// store writes the records whose offsets have changed. The topics that are not copied have records of their own.
func (l *Log) store(ctx context.Context, o Observation) error {
	stored := l.records.All()
	var changes []statelog.Change
	for i, rest := 0, o.Topics; len(rest) > 0; i++ {
		n := 0
		for partitions := 0; n < len(rest) && partitions < partitionsPerRecord && (rest[n].Ends == nil) == (rest[0].Ends == nil); n++ {
			partitions += max(1, len(rest[n].Ends))
		}
		key := strconv.Itoa(i)
		if !slices.EqualFunc(stored[key].decode().Topics, rest[:n], Topic.equal) {
			changes = append(changes, l.records.Set(key, record{Observation: Observation{rest[:n]}}))
		}
		delete(stored, key)
		rest = rest[n:]
	}
	for key := range stored {
		changes = append(changes, l.records.Delete(key))
	}
	return statelog.Commit(ctx, l.writer, l.view, "the source's last stable offsets", changes...)
}
