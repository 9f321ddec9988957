package takeover

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"lockstep/internal/base/pause"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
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
// producer id, and it writes nothing to an idle partition, so its Connect group and the topic's other partitions are checked too.
func (m *Matcher) checkWriters(ctx context.Context, reqs []replicator.MatchRequest) (out []target, unchecked string) {
	lanes := m.unstarted(ctx, reqs)
	parts := slices.Collect(maps.Keys(lanes))
	before := m.writerSigns(ctx, parts)
	if slices.ContainsFunc(parts, func(p kafka.Part) bool { return before.ends[p].Offset > 0 }) {
		pause.For(ctx, m.quiet)
	}
	running, runningErr := m.findWorkers(ctx)
	after := m.writerSigns(ctx, parts)
	asking, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	stable := m.dst.ListOffsets(asking, parts, kafka.AtEnd, true)
	writtenTopics := make(map[string]error)
	for p, l := range lanes {
		if before.ends[p].Err == nil && after.ends[p].Err == nil && !m.Started(l) {
			writtenTopics[p.Topic] = cmp.Or(writtenTopics[p.Topic], written(p, before, after))
		}
	}
	for _, r := range reqs {
		p, strict := dstPart(r), m.Adopting || !r.Empty
		if _, exists := lanes[p]; !exists {
			out = append(out, target{0, cmp.Or(running.copies(r, strict), writtenTopics[p.Topic])})
			continue
		}
		if err := cmp.Or(before.ends[p].Err, after.ends[p].Err, stable[p].Err); err != nil {
			out = append(out, target{-1, fmt.Errorf("list the end offset of %s on cluster %s: %w", p, m.dst.Name(), err)})
			continue
		}
		end := after.ends[p].Offset
		err := cmp.Or(written(p, before, after), running.copies(r, strict), writtenTopics[p.Topic], openTransaction(p, stable[p].Offset, end))
		if strict {
			err = cmp.Or(err, runningErr)
		}
		out = append(out, target{min(end, stable[p].Offset), err})
	}
	return out, running.unchecked
}

// unstarted returns the requests' target partitions, and the others of their topics that the link does not copy yet. It leaves
// out those that a dry run has not created.
func (m *Matcher) unstarted(ctx context.Context, reqs []replicator.MatchRequest) map[kafka.Part]model.Lane {
	out, topics := make(map[kafka.Part]model.Lane), make(map[string]replicator.MatchRequest)
	for _, r := range reqs {
		topics[r.Identity.DstTopic] = r
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	meta, err := m.dst.Metadata(ctx, slices.Collect(maps.Keys(topics))...)
	for _, r := range reqs {
		if _, exists := meta.Topics[r.Identity.DstTopic].Part(r.Lane.Partition); exists || !r.Empty || err != nil {
			out[dstPart(r)] = r.Lane
		}
	}
	for name, r := range topics {
		for _, p := range meta.Topics[name].Parts {
			r.Lane.Partition = p.Partition
			if !m.Started(r.Lane) {
				out[dstPart(r)] = r.Lane
			}
		}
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
