package repartition

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"lockstep/internal/model"
	"lockstep/internal/statelog"
	"lockstep/offsetsync"
)

// kind starts the keys repartition/TOPIC, in partition 0 of the link's state topic. Releases without this package skip them.
const kind = "repartition"

// progress is the stored state of one topic.
type progress struct {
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
	view   *offsetsync.View
	log    *statelog.Log
	topics *statelog.Table[string, progress]
}

// NewJournal returns the journal of the view's link. Call it before the view runs.
func NewJournal(view *offsetsync.View, log *statelog.Log) *Journal {
	j := &Journal{view: view, log: log, topics: statelog.NewTable(statelog.Named(kind), statelog.Strict[progress](offsetsync.DecodeJSON))}
	view.Handle(kind, j.topics.Read)
	return j
}

// of returns a topic's progress if it is about the mirror that now exists.
func (j *Journal) of(topic string, now model.Identity) (progress, bool) {
	p, _ := j.topics.Get(topic)
	was, ok := j.Identity(topic)
	return p, ok && was.DstTopic == now.DstTopic && !was.Dst.Differs(now.Dst)
}

// Identity returns the source topic and the mirror between which a topic was repartitioned, unless lanes have copied it since.
func (j *Journal) Identity(topic string) (model.Identity, bool) {
	p, ok := j.topics.Get(topic)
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
	out := make(map[model.Lane]int64)
	for topic, p := range j.topics.All() {
		for n, c := range p.Cursors {
			out[model.Lane{Link: j.log.Link(), Topic: topic, Partition: n}] = c.Next
		}
	}
	return out
}

// Topics returns the source topics that have progress, in order.
func (j *Journal) Topics() []string {
	return slices.Sorted(maps.Keys(j.topics.All()))
}

func (j *Journal) store(ctx context.Context, topic string, p progress) error {
	return j.put(ctx, topic, j.topics.Set(topic, p))
}

// Forget removes a topic's progress, if it has any.
func (j *Journal) Forget(ctx context.Context, topic string) error {
	if _, ok := j.topics.Get(topic); !ok {
		return nil
	}
	return j.put(ctx, topic, j.topics.Delete(topic))
}

// put returns when the record has been read back.
func (j *Journal) put(ctx context.Context, topic string, c statelog.Change) error {
	if err := statelog.Commit(ctx, j.log, j.view, "", c); err != nil {
		return fmt.Errorf("store the progress of topic %s: %w", topic, err)
	}
	return nil
}
