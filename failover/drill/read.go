package drill

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/checkpoint"
	"lockstep/internal/base/pause"
	"lockstep/internal/kafka"
)

const (
	readBytes = 64 << 10 // of one fetch; a first batch may be larger
	readMost  = 20       // fetches for one window: behind markers and holes the next batch is looked at
)

// errFar says that a window is not complete after many fetches.
var errFar = errors.New("no record near that offset")

// Read implements Observer. It rests as long as each fetch took.
func (s *Sides) Read(ctx context.Context, side Side, k checkpoint.Key, from, at int64, n int) (Window, error) {
	c := s.Source
	if side == Target {
		c = s.Target
	}
	w := Window{From: from, Next: from}
	for range readMost {
		began := time.Now()
		behind, err := s.fetch(ctx, c, k, &w)
		if err != nil {
			return w, err
		}
		if w.cut(at, n) || behind == w.Next {
			return w, nil
		}
		w.Next = behind
		pause.For(ctx, time.Since(began))
	}
	return w, fmt.Errorf("%s from offset %d on: %w", k, at, errFar)
}

// fetch adds what one fetch brings, and returns the offset behind it.
func (s *Sides) fetch(ctx context.Context, c *kafka.Cluster, k checkpoint.Key, w *Window) (behind int64, err error) {
	level := kgo.ReadCommitted()
	if s.Uncommitted {
		level = kgo.ReadUncommitted()
	}
	resp, err := c.ReadAt(ctx, kafka.Part{Topic: k.Topic, Partition: k.Partition}, w.Next, readBytes, !s.Uncommitted)
	if err != nil {
		return w.Next, err
	}
	w.Bytes += int64(len(resp.RecordBatches))
	opts := kgo.ProcessFetchPartitionOpts{Offset: w.Next, IsolationLevel: level, Topic: k.Topic, Partition: k.Partition}
	got, behind := kgo.ProcessFetchPartition(opts, &resp, kgo.DefaultDecompressor(), nil)
	w.Records = append(w.Records, got.Records...)
	return behind, got.Err
}

// cut ends a window with the nth record at or behind an offset, and reports whether it has as many.
func (w *Window) cut(at int64, n int) bool {
	for i, r := range w.Records {
		if r.Offset < at {
			continue
		}
		if n--; n == 0 {
			w.Records, w.Next = w.Records[:i+1], r.Offset+1
			return true
		}
	}
	return false
}
