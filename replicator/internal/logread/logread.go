// Package logread reads partition logs outside the copy path: batch headers, single records, log bounds and leader epochs. It
// has no state and knows neither managers nor lanes. [InRounds] combines the requests of many concurrent reads. Start with headers.go.
//
// A fork is the offset at which the source's log diverges from the copied records (epochs.go). A tail is the part of a target
// log after the stored cursor (tail.go).
package logread

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/kafka"
)

// Cluster is the part of [kafka.Cluster] that reads logs.
type Cluster interface {
	Name() string
	ListOffsets(ctx context.Context, parts []kafka.Part, at int64, committed bool) map[kafka.Part]kafka.Offset
	EpochEnds(ctx context.Context, parts map[kafka.Part]int32) map[kafka.Part]kafka.EpochEnd
	ReadAt(ctx context.Context, p kafka.Part, off int64, maxBytes int32, committed bool) (kmsg.FetchResponseTopicPartition, error)
	ReadMany(ctx context.Context, reads map[kafka.Part]kafka.Read, committed bool) map[kafka.Part]kafka.Fetched
	ThrottledSince(t time.Time) bool
}
