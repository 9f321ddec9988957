package mm2

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/kafka"
)

const (
	// listEvery is how often the source's topics are listed to find its heartbeats topics.
	listEvery = 5 * time.Second
	// maxBacklog is how many offsets of a heartbeats topic are copied after an outage. Readers use only the newest.
	maxBacklog = 100
)

// relay copies the source's heartbeats topics to the target. It stores nothing and keeps no offset map: it starts at each
// topic's last record, and appends to whatever the target's topic holds.
type relay struct {
	src    *kafka.Cluster
	dst    *board // the model of the copies' boards
	copies func(topic string) (dst string, ok bool)

	listed time.Time
	topics map[string]*relayed // by the name on the source
}

// relayed is one heartbeats topic and its copy.
type relayed struct {
	from, to *board
	next     int64 // on the source; -1 before the first read
	exists   bool  // the copy is known to
}

// once copies the heartbeats that are new.
func (r *relay) once(ctx context.Context) error {
	if time.Since(r.listed) >= listEvery {
		if err := r.list(ctx); err != nil {
			return err
		}
	}
	var errs []error
	for _, name := range slices.Sorted(maps.Keys(r.topics)) {
		errs = append(errs, r.topics[name].copyNew(ctx))
	}
	return errors.Join(errs...)
}

func (r *relay) list(ctx context.Context) error {
	meta, err := r.src.Metadata(ctx)
	if err != nil {
		return fmt.Errorf("list the source's topics: %w", err)
	}
	topics := make(map[string]*relayed, len(r.topics))
	for name := range meta.Topics {
		dst, ok := r.copies(name)
		if !ok {
			continue
		}
		if topics[name] = r.topics[name]; topics[name] == nil {
			to := &board{topic: dst, cluster: r.dst.cluster, writer: r.dst.writer, log: r.dst.log.With("copy", dst)}
			topics[name] = &relayed{from: &board{topic: name, cluster: r.src}, to: to, next: -1}
		}
	}
	r.topics, r.listed = topics, time.Now()
	return nil
}

// copyNew appends the new heartbeats to the copy. Other records are skipped, so an application's topic that is only named
// like a heartbeats topic gets no copy.
func (t *relayed) copyNew(ctx context.Context) error {
	start, end, err := t.from.bounds(ctx)
	if err != nil {
		return err
	}
	if t.next < 0 || t.next > end { // the second: the topic was recreated
		t.next = max(end-1, 0)
	}
	var beats []*kgo.Record
	next, err := t.from.readRange(ctx, max(t.next, start, end-maxBacklog), end, func(r *kgo.Record) {
		if _, err := DecodeHeartbeat(r.Key, r.Value); err == nil {
			beats = append(beats, &kgo.Record{Key: r.Key, Value: r.Value, Headers: r.Headers, Timestamp: r.Timestamp})
		}
	})
	if err == nil && len(beats) > 0 {
		err = t.write(ctx, beats)
	}
	if err == nil {
		t.next = next
	}
	return err
}

func (t *relayed) write(ctx context.Context, beats []*kgo.Record) error {
	if !t.exists {
		if err := t.to.ensure(ctx); err != nil {
			return err
		}
	}
	_, err := t.to.write(ctx, beats)
	t.exists = err == nil
	return err
}
