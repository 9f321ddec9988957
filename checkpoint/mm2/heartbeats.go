package mm2

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// beat keeps one heartbeats topic.
type beat struct {
	*board
	names  Names
	copied func() bool // nil: nobody else writes the topic
	made   bool        // the topic is known to exist
}

// once makes sure of the topic, unless it is made, and writes a heartbeat.
func (b *beat) once(ctx context.Context) error {
	if b.copied != nil && b.copied() {
		return nil
	}
	if !b.made {
		if err := b.ensure(ctx); err != nil {
			return err
		}
	}
	err := b.at(ctx, time.Now())
	b.made = err == nil
	return err
}

// at writes the heartbeat of a time.
func (b *beat) at(ctx context.Context, now time.Time) error {
	h := Heartbeat{Source: b.names.Source, Target: b.names.Target, Milliseconds: now.UnixMilli()}
	key, value, err := h.Encode()
	if err != nil {
		return err
	}
	_, err = b.write(ctx, []*kgo.Record{{Key: key, Value: value, Timestamp: time.UnixMilli(h.Milliseconds)}})
	return err
}

// repeat calls once at every beat until ctx ends, and notes the result as the board's status.
func (w *Writer) repeat(ctx context.Context, b *board, once func(context.Context) error) {
	tick := time.NewTicker(w.opts.Beat)
	defer tick.Stop()
	for {
		if err := once(ctx); !errors.Is(err, context.Canceled) {
			w.note(b, err)
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}
