package mm2

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// heartbeater keeps one heartbeats topic.
type heartbeater struct {
	*topicClient
	names       Names
	copied      func() bool // nil: nobody else writes the topic
	topicExists bool        // the topic is known to exist
}

// emit makes sure of the topic, unless it is made, and writes a heartbeat.
func (b *heartbeater) emit(ctx context.Context) error {
	if b.copied != nil && b.copied() {
		return nil
	}
	if !b.topicExists {
		if err := b.ensureExists(ctx); err != nil {
			return err
		}
	}
	err := b.writeHeartbeat(ctx, time.Now())
	b.topicExists = err == nil
	return err
}

// writeHeartbeat writes the heartbeat of a time.
func (b *heartbeater) writeHeartbeat(ctx context.Context, now time.Time) error {
	h := Heartbeat{Source: b.names.Source, Target: b.names.Target, Milliseconds: now.UnixMilli()}
	key, value, err := h.Encode()
	if err != nil {
		return err
	}
	_, err = b.write(ctx, []*kgo.Record{{Key: key, Value: value, Timestamp: time.UnixMilli(h.Milliseconds)}})
	return err
}

// repeat calls once at every beat until ctx ends, and notes the result as the board's status.
func (w *Writer) repeat(ctx context.Context, tc *topicClient, once func(context.Context) error) {
	tick := time.NewTicker(w.opts.Beat)
	defer tick.Stop()
	for {
		if err := once(ctx); !errors.Is(err, context.Canceled) {
			w.recordStatus(tc, err)
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}
