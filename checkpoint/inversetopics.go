package checkpoint

import (
	"context"
	"fmt"
	"maps"
	"sync"

	"lockstep/internal/statelog"
	"lockstep/offsetsync"
)

// kindInverse begins the keys inverse/<source topic>.
const kindInverse = "inverse"

// InverseTopics stores, in a link's state topic, which topics of its source are mirrors of which topics of its target. The
// opposite link has this on the source, where a failover may not reach it.
type InverseTopics struct {
	log putter

	mu sync.Mutex               // guards of
	of map[string]inverseRecord // by source topic
}

type inverseRecord struct {
	V        int    `json:"v"`
	Original string `json:"dst_topic"`
	Link     string `json:"link"`
}

// NewInverseTopics returns the inverse topics of the view's link. It has to be called before the view runs.
func NewInverseTopics(view *offsetsync.View, log *statelog.Log) *InverseTopics {
	t := &InverseTopics{log: log, of: make(map[string]inverseRecord)}
	view.Handle(kindInverse, t.read)
	return t
}

// ReadInverseTopics reads the state topic for a caller whose view is running already.
func ReadInverseTopics(ctx context.Context, log *statelog.Log) (*InverseTopics, error) {
	view := offsetsync.NewView(log)
	t := NewInverseTopics(view, log)
	ctx, stop := context.WithCancel(ctx)
	followed := view.Start(ctx)
	err := view.Barrier(ctx)
	stop()
	_ = followed() // Barrier has returned the error that ended it early
	return t, err
}

// Lane returns the lane of a mirror's partition for a plan without the source, which keeps the translations stored last.
func (t *InverseTopics) Lane(k Key) (Lane, bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	r, ok := t.of[k.Topic]
	return inverseLane(r.Original, &Inverse{Link: r.Link}), ok
}

func inverseLane(original string, inverse *Inverse) Lane {
	return Lane{DstTopic: original, Inverse: inverse, SrcStart: -1, SrcEnd: -1, DstStart: -1, DstEnd: -1, Readable: -1}
}

func (t *InverseTopics) all() map[string]inverseRecord {
	t.mu.Lock()
	defer t.mu.Unlock()
	return maps.Clone(t.of)
}

// save stores the records that are new. The view shows them after its next Barrier.
func (t *InverseTopics) save(ctx context.Context, records map[string]inverseRecord) error {
	var entries []statelog.Entry
	stored := t.all()
	for topic, r := range records {
		if stored[topic] != r {
			entries = append(entries, statelog.Entry{Partition: statelog.LinkPartition, Key: statelog.Key(kindInverse, topic), Value: encode(r)})
		}
	}
	if len(entries) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeoutCause(ctx, stateWait, errStateWait)
	defer cancel()
	if err := t.log.Put(ctx, entries...); err != nil {
		return fmt.Errorf("store which topics are mirrors of the target's: %w", err)
	}
	return nil
}

func (t *InverseTopics) read(e statelog.Entry) error {
	parts, ok := statelog.SplitKey(e.Key)
	if !ok || len(parts) != 2 {
		return nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if e.Value == nil {
		delete(t.of, parts[1])
		return nil
	}
	var r inverseRecord
	if err := offsetsync.DecodeJSON(e.Key, e.Value, &r); err != nil {
		return err
	}
	t.of[parts[1]] = r
	return nil
}
