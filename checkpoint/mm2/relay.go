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
	dst    *topicClient                             // supplies the cluster, producer and logger for the copies
	copies func(topic string) (dst string, ok bool) // see Options.Copies

	listedAt time.Time
	topics   map[string]*relayedTopic // by the name on the source
}

// relayedTopic is one heartbeats topic and its copy.
type relayedTopic struct {
	src, dst  *topicClient
	srcNext   int64 // -1 before the first read
	dstExists bool  // cleared by a failed write
}

// copyAll copies the new heartbeats of every topic.
func (r *relay) copyAll(ctx context.Context) error {
	if time.Since(r.listedAt) >= listEvery {
		if err := r.refreshTopics(ctx); err != nil {
			return err
		}
	}
	var errs []error
	for _, name := range slices.Sorted(maps.Keys(r.topics)) {
		errs = append(errs, r.topics[name].copyNew(ctx))
	}
	return errors.Join(errs...)
}

func (r *relay) refreshTopics(ctx context.Context) error {
	meta, err := r.src.Metadata(ctx)
	if err != nil {
		return fmt.Errorf("list the source's topics: %w", err)
	}
	topics := make(map[string]*relayedTopic, len(r.topics))
	for name := range meta.Topics {
		dst, ok := r.copies(name)
		if !ok {
			continue
		}
		topics[name] = r.topics[name]
		if topics[name] == nil {
			to := &topicClient{topic: dst, cluster: r.dst.cluster, producer: r.dst.producer, log: r.dst.log.With("copy", dst)}
			topics[name] = &relayedTopic{src: &topicClient{topic: name, cluster: r.src}, dst: to, srcNext: -1}
		}
	}
	r.topics = topics
	r.listedAt = time.Now()
	return nil
}

// copyNew appends the new heartbeats to the copy. Other records are skipped, so an application's topic that is only named
// like a heartbeats topic gets no copy.
func (t *relayedTopic) copyNew(ctx context.Context) error {
	start, end, err := t.src.bounds(ctx)
	if err != nil {
		return err
	}
	if t.srcNext < 0 || t.srcNext > end { // beyond the end: the topic was recreated
		t.srcNext = max(end-1, 0)
	}
	var beats []*kgo.Record
	next, err := t.src.readRange(ctx, max(t.srcNext, start, end-maxBacklog), end, func(r *kgo.Record) {
		if _, err := DecodeHeartbeat(r.Key, r.Value); err == nil {
			beats = append(beats, &kgo.Record{Key: r.Key, Value: r.Value, Headers: r.Headers, Timestamp: r.Timestamp})
		}
	})
	if err == nil && len(beats) > 0 {
		err = t.write(ctx, beats)
	}
	if err == nil {
		t.srcNext = next
	}
	return err
}

func (t *relayedTopic) write(ctx context.Context, beats []*kgo.Record) error {
	if !t.dstExists {
		if err := t.dst.ensureExists(ctx); err != nil {
			return err
		}
	}
	_, err := t.dst.write(ctx, beats)
	t.dstExists = err == nil
	return err
}
