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
	readBytes  = 64 << 10 // per fetch; a first batch may be larger
	maxFetches = 20       // per window; markers and compaction holes can make several necessary
)

// errNoRecordNearby says that a window is still incomplete after maxFetches.
var errNoRecordNearby = errors.New("no record near that offset")

// Read implements Observer. It returns the records from offset from up to the nth at or after offset at, or up to the log's
// end. To limit the load, it pauses between fetches for as long as the last one took.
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
		if err != nil {
			return w, err
		}
		complete := w.endAtNth(at, n)
		if complete || next == w.Next {
			return w, nil
		}
		w.Next = next
		pause.For(ctx, time.Since(began))
	}
	return w, fmt.Errorf("%s from offset %d on: %w", k, at, errNoRecordNearby)
}

// endAtNth trims the window after the nth record at or after offset at. It reports false if there are fewer.
func (w *Window) endAtNth(at int64, n int) bool {
	for i, r := range w.Records {
		if r.Offset < at {
			continue
		}
		n--
		if n == 0 {
			w.Records, w.Next = w.Records[:i+1], r.Offset+1
			return true
		}
	}
	return false
}
