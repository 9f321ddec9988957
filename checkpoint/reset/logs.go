package reset

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/checkpoint"
	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
)

// Partitions lists the partitions of topics or, if none is named, of all but the internal topics. A missing topic or partition
// is an error.
func Partitions(ctx context.Context, c *kafka.Cluster, topics []Topic) ([]checkpoint.Key, error) {
	names := xslices.Map(topics, func(t Topic) string { return t.Name })
	meta, err := c.Metadata(ctx, names...)
	if err != nil {
		return nil, err
	}
	if len(topics) == 0 {
		for _, name := range slices.Sorted(maps.Keys(meta.Topics)) {
			if !meta.Topics[name].Internal {
				topics = append(topics, Topic{Name: name})
			}
		}
	}
	var out []checkpoint.Key
	var errs []error
	for _, t := range topics {
		tm, ok := meta.Topics[t.Name]
		switch {
		case !ok || errors.Is(tm.Err, kerr.UnknownTopicOrPartition):
			errs = append(errs, fmt.Errorf("cluster %s has no topic %s", c.Name(), t.Name))
			continue
		case tm.Err != nil:
			errs = append(errs, fmt.Errorf("topic %s on cluster %s: %w", t.Name, c.Name(), tm.Err))
			continue
		}
		want := t.Partitions
		for _, p := range tm.Parts {
			if t.Partitions == nil {
				want = append(want, p.Partition)
			}
		}
		for _, p := range want {
			if _, ok := tm.Part(p); !ok {
				errs = append(errs, fmt.Errorf("cluster %s has no partition %s/%d", c.Name(), t.Name, p))
			}
			out = append(out, checkpoint.Key{Topic: t.Name, Partition: p})
		}
	}
	return out, errors.Join(errs...)
}

// Logs lists each partition's log start offset, last stable offset and high watermark and, unless t is zero, the first record
// at or after t. Partitions that do not exist are omitted.
func Logs(ctx context.Context, c *kafka.Cluster, keys []checkpoint.Key, t time.Time) map[checkpoint.Key]Log {
	parts := xslices.Map(keys, func(k checkpoint.Key) kafka.Part { return kafka.Part{Topic: k.Topic, Partition: k.Partition} })
	out := make(map[checkpoint.Key]Log, len(keys))
	if len(keys) == 0 {
		return out
	}
	var start, end, stable, byTime map[kafka.Part]kafka.Offset
	var unfinished map[kafka.Part]logscan.Unfinished
	var wg sync.WaitGroup
	wg.Go(func() { start = c.ListOffsets(ctx, parts, kafka.AtStart, false) })
	wg.Go(func() { end = c.ListOffsets(ctx, parts, kafka.AtEnd, false) })
	wg.Go(func() { stable = c.ListOffsets(ctx, parts, kafka.AtEnd, true) })
	wg.Wait()
	if !t.IsZero() { // after the high watermarks, so that a reset to one skips no record that has arrived meanwhile
		byTime, unfinished = logscan.FirstAt(ctx, c, parts, ceilMillis(t), false)
	}
	for i, p := range parts {
		l := Log{Start: start[p].Offset, Stable: stable[p].Offset, End: end[p].Offset, AtTime: -1}
		l.Err = cmp.Or(start[p].Err, end[p].Err, stable[p].Err, byTime[p].Err)
		if errors.Is(l.Err, kerr.UnknownTopicOrPartition) {
			continue
		}
		if !t.IsZero() {
			l.AtTime = byTime[p].Offset
		}
		if u, ok := unfinished[p]; ok && l.Err == nil {
			l.atTimeNote, l.Err = explainUnfinished(l.AtTime, u)
		}
		out[keys[i]] = l
	}
	return out
}

var errTimeMissed = errors.New("the partition has records from that time on, but the broker does not find them")

// explainUnfinished returns a note for a broker's response that may be too early, and an error for one that would skip records.
func explainUnfinished(atTime int64, u logscan.Unfinished) (note string, _ error) {
	if atTime < 0 {
		return "", fmt.Errorf("%w, and reading the log ended at offset %d (%w): for this partition alone, --to-offset %[2]d skips none", errTimeMissed, u.Offset, u.Err)
	}
	return fmt.Sprintf("older records may follow, because reading the log ended at offset %d (%v)", u.Offset, u.Err), nil
}

// ceilMillis rounds t up to Unix milliseconds. It returns 0 before 1970, because negative timestamps have special meanings in
// ListOffsets.
func ceilMillis(t time.Time) int64 {
	return max(0, t.Add(time.Millisecond-1).UnixMilli())
}
