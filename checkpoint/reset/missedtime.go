package reset

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/checkpoint"
	"lockstep/internal/base/parallel"
	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
)

// A broker looks up a time only in the first segment whose largest timestamp reaches it. If that timestamp is a deleted record's, or
// for padding the file's, it finds nothing, and a reset to the log's end would skip the newer records of later segments.

const (
	searchTimeout = 30 * time.Second // for all partitions together
	maxLookBack   = 4096             // offsets in one step back over markers
)

var errTimeMissed = errors.New("the partition has records from that time on, but the broker does not find them")

// timeSearch looks for a time in a partition in which the broker has not found it.
type timeSearch struct {
	Log
	key    checkpoint.Key
	scan   logscan.Log
	millis int64
	missed bool
}

// findMissedTimes corrects AtTime in the logs that end in records which the broker should have found.
func findMissedTimes(ctx context.Context, c *kafka.Cluster, logs map[checkpoint.Key]Log, millis int64) {
	var searches []*timeSearch
	for k, l := range logs {
		if l.Err == nil && l.AtTime < 0 {
			scan := logscan.Log{Cluster: c, Part: kafka.Part{Topic: k.Topic, Partition: k.Partition}, Isolation: logscan.Uncommitted}
			searches = append(searches, &timeSearch{Log: l, key: k, scan: scan, millis: millis})
		}
	}
	peeking, stopPeeking := context.WithTimeout(ctx, peekTimeout)
	defer stopPeeking()
	parallel.For(len(searches), peeksAtOnce, func(i int) { searches[i].missed = searches[i].endsNewer(peeking) })
	searches = xslices.Filter(searches, func(s *timeSearch) bool { return s.missed })
	if len(searches) == 0 {
		return
	}
	// The records may have arrived after the first look-up.
	again := c.ListOffsets(ctx, xslices.Map(searches, func(s *timeSearch) kafka.Part { return s.scan.Part }), millis, false)
	searches = xslices.Filter(searches, func(s *timeSearch) bool { return again[s.scan.Part].Offset < 0 })
	searching, stopSearching := context.WithTimeout(ctx, searchTimeout)
	defer stopSearching()
	parallel.For(len(searches), peeksAtOnce, func(i int) { searches[i].AtTime, searches[i].Err = searches[i].first(searching) })
	for _, s := range searches {
		logs[s.key] = s.Log
	}
}

func (s *timeSearch) reaches(b logscan.Batch) bool { return b.Count > 0 && b.MaxTimestamp >= s.millis }

// endsNewer reports whether the log's last records, before any markers, reach the time. It is false if they cannot be read.
func (s *timeSearch) endsNewer(ctx context.Context) bool {
	found := false
	for to, step := s.End, int64(2); to > s.Start && !found; to, step = to-step, min(step*8, maxLookBack) {
		for b, err := range s.scan.Batches(ctx, max(s.Start, to-step), to) {
			if err != nil || s.reaches(b) {
				return err == nil
			}
			found = true
		}
	}
	return false
}

// first reads the log from its start, and returns the offset of the first record that reaches the time, or -1.
func (s *timeSearch) first(ctx context.Context) (int64, error) {
	from := s.Start
	for b, err := range s.scan.Batches(ctx, s.Start, s.End) {
		from = max(from, b.BaseOffset)
		var records []*kgo.Record
		if err == nil && s.reaches(b) {
			records, _, err = s.scan.Poll(ctx, from)
		}
		if err != nil {
			return -1, fmt.Errorf("%w, and reading the log ended at offset %d (%w): for this partition alone, --to-offset %[2]d skips none", errTimeMissed, from, err)
		}
		if i := slices.IndexFunc(records, func(r *kgo.Record) bool { return r.Timestamp.UnixMilli() >= s.millis }); i >= 0 {
			return records[i].Offset, nil
		}
	}
	return -1, nil
}
