package drill

import (
	"context"
	"errors"
	"fmt"
	"time"

	"lockstep/checkpoint"
	"lockstep/internal/base/pause"
	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
)

const (
	readBytes  = 64 << 10 // of one fetch; a first batch may be larger
	maxFetches = 20       // fetches for one window: behind markers and holes the next batch is looked at
)

// errNoRecordNearby says that a window is not complete after many fetches.
var errNoRecordNearby = errors.New("no record near that offset")

// Read implements Observer. It rests as long as each fetch took.
func (s *Sides) Read(ctx context.Context, side Side, k checkpoint.Key, from, at int64, n int) (Window, error) {
	c := s.Source
	if side == Target {
		c = s.Target
	}
	w := Window{From: from, Next: from}
	log := logscan.Log{Cluster: c, Part: kafka.Part{Topic: k.Topic, Partition: k.Partition}, Isolation: logscan.IsolationOf(!s.Uncommitted),
		FetchBytes: readBytes, Fetched: &w.Bytes}
	for range maxFetches {
		began := time.Now()
		records, next, err := log.Poll(ctx, w.Next)
		w.Records = append(w.Records, records...)
		if err != nil || w.endAtNth(at, n) || next == w.Next {
			return w, err
		}
		w.Next = next
		pause.For(ctx, time.Since(began))
	}
	return w, fmt.Errorf("%s from offset %d on: %w", k, at, errNoRecordNearby)
}

// endAtNth ends a window with the nth record at or behind an offset, and reports whether it has as many.
func (w *Window) endAtNth(at int64, n int) bool {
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
