package configs

import (
	"context"

	"lockstep/internal/statelog"
	"lockstep/topicsync/drift"
)

// kindTopic begins the keys of what lockstep wrote of topics.
const kindTopic = "topic"

// recordVersion is the form of records that this version writes.
const recordVersion = 1

// Journal keeps the records of a link, in its state topic. Its methods may be called from any goroutine.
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

// Of returns what is known of a source topic's copy; its maps are not to be changed.
func (j *Journal) Of(topic string) (Record, bool) { return j.records.Get(topic) }

// Copies returns the names on the target of all topics that are known, by their names on the source.
func (j *Journal) Copies() map[string]string {
	records := j.records.All()
	out := make(map[string]string, len(records))
	for src, r := range records {
		out[src] = r.Dst
	}
	return out
}

// put makes records durable and then shows them. Nothing that builds upon them may be written before.
func (j *Journal) put(ctx context.Context, records map[string]Record) error {
	changes := make(map[string]*Record, len(records))
	for topic, r := range records {
		was, _ := j.Of(topic)
		r.V, r.N = recordVersion, was.N+1 // nodes of earlier versions ignore a record whose N is lower
		records[topic], changes[topic] = r, &r
	}
	return j.records.Put(ctx, changes)
}
