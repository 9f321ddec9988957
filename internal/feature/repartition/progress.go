package repartition

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"lockstep/internal/model"
	"lockstep/internal/statelog"
	"lockstep/offsetsync"
)

// kind starts the keys repartition/TOPIC, in partition 0 of the link's state topic. Releases without this package skip them.
const kind = "repartition"

// progress is the stored state of one topic.
type progress struct {
	V int `json:"v"`
	model.Identity
	// Born says that the topic is younger than the link, and is copied from its beginning. It matters until there are Cursors.
	Born bool `json:"born,omitempty"`
	// Cursors lacks the partitions whose start offset has not been chosen yet.
	Cursors map[int32]cursor `json:"cursors,omitempty"`
}

// cursor says how far the target has acknowledged a source partition.
type cursor struct {
	Next int64 `json:"next"`
	// Reached is the stop_at, in milliseconds since 1970, at which the partition has finished; 0 if it has not.
	Reached int64 `json:"reached,omitempty"`
}

// Journal reads and writes the progress of one link's repartitioned topics. Its methods may be called from any goroutine.
type Journal struct {
	view *offsetsync.View
	log  *statelog.Log

	mu     sync.Mutex
	topics map[string]progress // the values are never changed
}

// NewJournal returns the journal of the view's link. Call it before the view runs.
func NewJournal(view *offsetsync.View, log *statelog.Log) *Journal {
	j := &Journal{view: view, log: log, topics: make(map[string]progress)}
	view.Handle(kind, j.read)
	return j
}

func (j *Journal) read(e statelog.Entry) error {
	topic := strings.TrimPrefix(e.Key, kind+"/") // a topic name needs no escaping
	j.mu.Lock()
	defer j.mu.Unlock()
	if e.Value == nil {
		delete(j.topics, topic)
		return nil
	}
	var p progress
	if err := offsetsync.DecodeJSON(e.Key, e.Value, &p); err != nil {
		return err
	}
	j.topics[topic] = p
	return nil
}

func (j *Journal) stored(topic string) (progress, bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	p, ok := j.topics[topic]
	return p, ok
}

// of returns a topic's progress if it is about the mirror that now exists.
func (j *Journal) of(topic string, now model.Identity) (progress, bool) {
	p, _ := j.stored(topic)
	was, ok := j.Identity(topic)
	return p, ok && was.DstTopic == now.DstTopic && !was.Dst.Differs(now.Dst)
}

// Identity returns the source topic and the mirror between which a topic was repartitioned, unless lanes have copied it since.
func (j *Journal) Identity(topic string) (model.Identity, bool) {
	p, ok := j.stored(topic)
	if !ok || j.hasLanes(topic) {
		return model.Identity{}, false
	}
	return p.Identity, true
}

func (j *Journal) hasLanes(topic string) bool {
	return j.view.Mapped(model.Lane{Link: j.log.Link(), Topic: topic}).Map != nil
}

// Cursors returns the next source offset of each partition that has one.
func (j *Journal) Cursors() map[model.Lane]int64 {
	j.mu.Lock()
	defer j.mu.Unlock()
	out := make(map[model.Lane]int64)
	for topic, p := range j.topics {
		for n, c := range p.Cursors {
			out[model.Lane{Link: j.log.Link(), Topic: topic, Partition: n}] = c.Next
		}
	}
	return out
}

// Topics returns the source topics that have progress, in order.
func (j *Journal) Topics() []string {
	j.mu.Lock()
	defer j.mu.Unlock()
	return slices.Sorted(maps.Keys(j.topics))
}

func (j *Journal) store(ctx context.Context, topic string, p progress) error {
	p.V = 1
	value, err := json.Marshal(p)
	if err != nil {
		return fmt.Errorf("encode the progress of topic %s: %w", topic, err)
	}
	return j.put(ctx, topic, value)
}

// Forget removes a topic's progress, if it has any.
func (j *Journal) Forget(ctx context.Context, topic string) error {
	if _, ok := j.stored(topic); !ok {
		return nil
	}
	return j.put(ctx, topic, nil)
}

// put returns when the record has been read back.
func (j *Journal) put(ctx context.Context, topic string, value []byte) error {
	err := j.log.Put(ctx, statelog.Entry{Key: statelog.Key(kind, topic), Value: value})
	if err == nil {
		err = j.view.Barrier(ctx)
	}
	if err != nil {
		return fmt.Errorf("store the progress of topic %s: %w", topic, err)
	}
	return nil
}
