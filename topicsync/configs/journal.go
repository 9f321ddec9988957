package configs

import (
	"context"
	"encoding/json"
	"fmt"
	"sync"

	"lockstep/internal/statelog"
	"lockstep/topicsync/drift"
)

// kindTopic begins the keys of what lockstep wrote of topics.
const kindTopic = "topic"

// recordVersion is the form of records that this version writes.
const recordVersion = 1

// Journal keeps the records of a link, in its state topic. Its methods may be called from any goroutine.
type Journal struct {
	log drift.StateWriter

	mu sync.Mutex // guards of
	of map[string]Record
}

// NewJournal returns the journal of the view's link. It has to be called before the view runs, and is complete after the
// view's first Barrier.
func NewJournal(view drift.StateReader, log *statelog.Log) *Journal { return newJournal(view, log) }

func newJournal(view drift.StateReader, log drift.StateWriter) *Journal {
	j := &Journal{log: log, of: make(map[string]Record)}
	view.Handle(kindTopic, j.read)
	return j
}

func (j *Journal) read(e statelog.Entry) error {
	parts, ok := statelog.SplitKey(e.Key)
	if !ok || len(parts) != 2 {
		return fmt.Errorf("state record %q: want %s/TOPIC", e.Key, kindTopic)
	}
	topic := parts[1]
	if e.Value == nil {
		j.set(topic, nil)
		return nil
	}
	var r Record
	if err := json.Unmarshal(e.Value, &r); err != nil {
		return fmt.Errorf("state record %q: %w", e.Key, err)
	}
	if r.V != recordVersion {
		return fmt.Errorf("state record %q has version %d, this lockstep knows %d: update it", e.Key, r.V, recordVersion)
	}
	j.set(topic, &r)
	return nil
}

func (j *Journal) set(topic string, r *Record) {
	j.mu.Lock()
	defer j.mu.Unlock()
	switch {
	case r == nil:
		delete(j.of, topic)
	case r.N >= j.of[topic].N:
		j.of[topic] = *r
	}
}

// Of returns what is known of a source topic's copy; its maps are not to be changed.
func (j *Journal) Of(topic string) (Record, bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	r, ok := j.of[topic]
	return r, ok
}

// Copies returns the names on the target of all topics that are known, by their names on the source.
func (j *Journal) Copies() map[string]string {
	j.mu.Lock()
	defer j.mu.Unlock()
	out := make(map[string]string, len(j.of))
	for src, r := range j.of {
		out[src] = r.Dst
	}
	return out
}

// put makes records durable and then shows them. Nothing that builds upon them may be written before.
func (j *Journal) put(ctx context.Context, records map[string]Record) error {
	entries := make([]statelog.Entry, 0, len(records))
	for topic, r := range records {
		was, _ := j.Of(topic)
		r.V, r.N = recordVersion, was.N+1
		records[topic] = r
		value, err := json.Marshal(r)
		if err != nil {
			return fmt.Errorf("store what is written of topic %s: %w", topic, err)
		}
		entries = append(entries, statelog.Entry{Partition: statelog.PartitionOf(topic, 0), Key: statelog.Key(kindTopic, topic), Value: value})
	}
	if err := j.log.Put(ctx, entries...); err != nil {
		return fmt.Errorf("store what is written of %d topics: %w", len(records), err)
	}
	for topic, r := range records {
		j.set(topic, &r)
	}
	return nil
}
