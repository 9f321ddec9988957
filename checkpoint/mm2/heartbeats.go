package mm2

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// heartbeater writes heartbeats to one topic.
type heartbeater struct {
	*topicClient
	names       Names
	skips       func() bool // reports whether the topic gets no heartbeat now; may be nil
	topicExists bool        // cleared by a failed write
}

// emit writes one heartbeat, and creates the topic if needed.
func (b *heartbeater) emit(ctx context.Context) error {
	if b.skips != nil && b.skips() {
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

// askAgainAfter is how long a source that has rejected a heartbeat gets none. It logs each rejection.
const askAgainAfter = time.Minute

// sourceHeartbeater writes heartbeats to the source if it accepts them. Otherwise it writes them to where the relay would have
// copied them, so that readers on the target still find the source upstream.
type sourceHeartbeater struct {
	onSource   *heartbeater
	onTarget   *heartbeater // nil if heartbeats are not copied
	rejectedAt time.Time
}

func (b *sourceHeartbeater) emit(ctx context.Context) error {
	if time.Since(b.rejectedAt) >= askAgainAfter {
		err := b.onSource.emit(ctx)
		if !readOnly(err) {
			return err
		}
		b.rejectedAt = time.Now()
	}
	if b.onTarget == nil {
		return nil
	}
	return b.onTarget.emit(ctx)
}

// readOnly reports whether a cluster's ACLs or policies keep Lockstep from creating a topic, or from writing to it.
func readOnly(err error) bool {
	return errors.Is(err, kerr.TopicAuthorizationFailed) || errors.Is(err, kerr.ClusterAuthorizationFailed) || errors.Is(err, kerr.PolicyViolation)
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
