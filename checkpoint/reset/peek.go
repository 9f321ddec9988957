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

// Place is an offset in a partition.
type Place struct {
	checkpoint.Key
	Offset int64
}

// Record describes the next record that a read_committed consumer gets at a Place.
type Record struct {
	Offset int64 // higher than the requested offset if that has no record
	Key    []byte
	Time   time.Time // in UTC
	End    bool      // no record is readable: the log ends, or an open transaction blocks the rest
	Err    error     // why the record could not be read
}

const (
	peekBytes   = 64 << 10 // of one fetch; a first batch may be larger
	peekFetches = 3        // for one place; a fetch may return only markers and holes
	peeksAtOnce = 8
	peekTimeout = 10 * time.Second // for all places together
)

// Peek reads the next record at each place, with a few fetches each and within ten seconds in total. Places that time out have an Err.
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
