package reset

import (
	"context"
	"errors"
	"sync"
	"time"

	"lockstep/checkpoint"
	"lockstep/internal/base/parallel"
	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
)

// Place is a position in a log.
type Place struct {
	checkpoint.Key
	Offset int64
}

// Record is what a consumer reads next at a place.
type Record struct {
	Offset int64 // higher than the place's where that offset holds no record
	Key    []byte
	Time   time.Time // in UTC
	End    bool      // there is no record: the place is the log's end, or an open transaction holds what follows
	Err    error     // it could not be read
}

const (
	peekBytes   = 64 << 10 // of one fetch; a first batch may be larger
	peekFetches = 3        // for one place: behind markers and holes the next batch is looked at
	peeksAtOnce = 8
	peekTimeout = 10 * time.Second // for all places together
)

// Peek reads the records at places, each by one fetch or a few, and all of them within ten seconds. Places that it had no
// time for have an Err.
func Peek(ctx context.Context, c *kafka.Cluster, places []Place) map[Place]Record {
	ctx, cancel := context.WithTimeout(ctx, peekTimeout)
	defer cancel()
	var mu sync.Mutex
	out := make(map[Place]Record, len(places))
	parallel.For(len(places), peeksAtOnce, func(i int) {
		r := peek(ctx, c, places[i])
		mu.Lock()
		defer mu.Unlock()
		out[places[i]] = r
	})
	return out
}

func peek(ctx context.Context, c *kafka.Cluster, p Place) Record {
	log := logscan.Log{Cluster: c, Part: kafka.Part{Topic: p.Topic, Partition: p.Partition}, FetchBytes: peekBytes}
	from := p.Offset
	for range peekFetches {
		records, next, err := log.Poll(ctx, from)
		if len(records) > 0 {
			r := records[0]
			return Record{Offset: r.Offset, Key: r.Key, Time: r.Timestamp.UTC()}
		}
		if err != nil || next <= from {
			return Record{End: err == nil, Err: err}
		}
		from = next
	}
	return Record{Err: errNothingNear}
}

// errNothingNear says that only markers and holes were found.
var errNothingNear = errors.New("no record near the offset")
