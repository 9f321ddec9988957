package takeover

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"lockstep/internal/kafka"
	"lockstep/internal/pause"
	"lockstep/replicator"
)

// quietFor is how long a target partition must stay unchanged. A write that comes later is found when the lane is sealed.
const quietFor = 3 * time.Second

// target is a checked target partition.
type target struct {
	end int64 // its last stable offset; -1 if it is not known
	err error // why it must not be adopted now
}

// writerSigns is what the leaders show of who writes target partitions.
type writerSigns struct {
	ends      map[kafka.Part]kafka.Offset
	producers map[kafka.Part]kafka.Producers // with errors where the request is not offered or allowed
}

func (m *Matcher) writerSigns(ctx context.Context, parts []kafka.Part) writerSigns {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	return writerSigns{m.dst.ListOffsets(ctx, parts, kafka.AtEnd, false), m.dst.DescribeProducers(ctx, parts)}
}

// checkWriters finds out for each lane whether its target's producer has stopped. MirrorMaker 2's default producer has no
// producer id, and it writes nothing to an idle partition, so its Connect group is checked too.
func (m *Matcher) checkWriters(ctx context.Context, reqs []replicator.MatchRequest) []target {
	parts := make([]kafka.Part, len(reqs))
	for i, r := range reqs {
		parts[i] = dstPart(r)
	}
	before := m.writerSigns(ctx, parts)
	pause.For(ctx, m.quiet)
	running := m.runningWorkers(ctx)
	after := m.writerSigns(ctx, parts)
	asking, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	stable := m.dst.ListOffsets(asking, parts, kafka.AtEnd, true)
	out := make([]target, len(reqs))
	for i, p := range parts {
		if err := cmp.Or(before.ends[p].Err, after.ends[p].Err, stable[p].Err); err != nil {
			out[i] = target{-1, fmt.Errorf("list the end offset of %s on cluster %s: %w", p, m.dst.Name(), err)}
			continue
		}
		end := after.ends[p].Offset
		out[i] = target{min(end, stable[p].Offset), cmp.Or(written(p, before, after), running.copies(reqs[i].Lane), openTransaction(p, stable[p].Offset, end))}
	}
	return out
}

// written returns an error if a partition was written between two checks. Sequences also show batches above the high watermark.
func written(p kafka.Part, before, after writerSigns) error {
	if from, to := before.ends[p].Offset, after.ends[p].Offset; from != to {
		return fmt.Errorf("%w: the end offset of target %s moved from %d to %d; stop the program that writes it", replicator.ErrWriterActive, p, from, to)
	}
	if before.producers[p].Err != nil {
		return nil
	}
	for _, now := range after.producers[p].Active {
		if was, ok := before.producers[p].Find(now.PID); !ok || was.LastSequence != now.LastSequence {
			return fmt.Errorf("%w: producer id %d writes target %s; stop its program", replicator.ErrWriterActive, now.PID, p)
		}
	}
	return nil
}

func openTransaction(p kafka.Part, stable, end int64) error {
	if stable >= end {
		return nil
	}
	return fmt.Errorf("%w on target %s at offset %d: if its producer was killed, the broker aborts it after transaction.timeout.ms, a minute by default",
		replicator.ErrOpenTransaction, p, stable)
}
