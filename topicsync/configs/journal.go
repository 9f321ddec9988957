package configs

import (
	"context"

	"lockstep/internal/statelog"
	"lockstep/topicsync/drift"
)

// kindTopic is the key prefix of this package's records in the state topic.
const kindTopic = "topic"

// recordVersion is the format version of a Record.
const recordVersion = 1

// Journal stores one Record per topic in a link's state topic. It is safe for concurrent use.
type Journal struct {
	records *drift.Journal[string, Record] // by source topic
}

// NewJournal returns the journal of the view's link. It has to be called before the view runs, and is complete after the
// view's first Barrier.
func NewJournal(view drift.StateReader, log *statelog.Log) *Journal { return newJournal(view, log) }

func newJournal(view drift.StateReader, log drift.StateWriter) *Journal {
	keys := statelog.Spread(kindTopic)
	return &Journal{drift.NewJournal[string, Record](view, log, drift.Format[string]{Kind: kindTopic, Shape: "TOPIC", Version: recordVersion,
		Key: keys.Format, Parse: keys.Parse})}
}

// Of returns the record of a source topic. The caller must not modify its maps.
func (j *Journal) Of(topic string) (Record, bool) { return j.records.Get(topic) }

// Copies returns the target topic's name for every source topic that has a record.
func (j *Journal) Copies() map[string]string {
	records := j.records.All()
	out := make(map[string]string, len(records))
	for src, r := range records {
		out[src] = r.Dst
	}
	return out
}

// put writes records to the state topic and then makes them visible to Of. A change on the target that depends on them must
// wait until it returns.
func (j *Journal) put(ctx context.Context, records map[string]Record) error {
	changes := make(map[string]*Record, len(records))
	for topic, r := range records {
		was, _ := j.Of(topic)
		r.V = recordVersion
		r.N = was.N + 1 // nodes of earlier versions ignore a record whose N is lower
		records[topic] = r
		changes[topic] = &r
	}
	return j.records.Put(ctx, changes)
}
