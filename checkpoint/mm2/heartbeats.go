package mm2

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// heartbeater writes heartbeats to one topic.
type heartbeater struct {
	*topicClient
	names       Names
	copied      func() bool // see Options.HeartbeatsCopied; may be nil
	topicExists bool        // cleared by a failed write
}

// emit writes one heartbeat, and creates the topic if needed. It does nothing while the link itself copies to the topic.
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

func (b *heartbeater) writeHeartbeat(ctx context.Context, now time.Time) error {
	h := Heartbeat{Source: b.names.Source, Target: b.names.Target, Milliseconds: now.UnixMilli()}
	key, value, err := h.Encode()
	if err != nil {
		return err
	}
	_, err = b.write(ctx, []*kgo.Record{{Key: key, Value: value, Timestamp: time.UnixMilli(h.Milliseconds)}})
	return err
}

// repeat calls its function immediately and then every Options.Beat, until ctx ends. It records each result as the topic's status.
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
