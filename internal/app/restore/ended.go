package restore

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"lockstep/checkpoint"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/base/parallel"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/waiting"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/archive"
	"lockstep/internal/feature/filler"
	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
	"lockstep/internal/model"
	"lockstep/replicator/batch"
)

// Ended describes a restore that an earlier run has finished, and what has changed since. Its topics belong to their
// applications, so repeating it only verifies them.
type Ended struct {
	At     time.Time              `json:"at"`
	Gained map[string]model.Tally `json:"gained"`       // newer records, by the archived name of each topic that has some
	Gone   []string               `json:"gone"`         // archived names of the topics that were deleted, recreated or emptied
	Moved  []string               `json:"moved_groups"` // groups with other committed offsets, as they are named on the target
}

const (
	// changesTimeout bounds each of counting newer records and reading groups.
	changesTimeout = 10 * time.Second
	countsAtOnce   = 32
)

// planEnded sets Plan.Ended for a restore that an earlier run has finished.
func (r *Restore) planEnded(ctx context.Context, meta kafka.Meta, own earlierRestore) error {
	offline := r.openOffline(ctx, r.Plan.Link)
	defer offline.Close()
	s, err := offline.Open(ctx, r.Plan.Link)
	if err != nil {
		return err
	}
	ended := &Ended{At: own.ended, Gone: []string{}}
	var tails []tail
	for _, topic := range r.Plan.Topics {
		now := meta.Topics[topic.As]
		var since []tail
		gone := len(now.Parts) == 0
		for _, p := range logscan.PartsOf(now) {
			lane, restored := s.View.Lane(model.Lane{Link: r.Plan.Link, Topic: topic.Name, Partition: p.Partition})
			if restored {
				_, hadRecords := lane.Map.Newest(lane.Cursor.Src)
				gone = gone || now.ID.Differs(lane.Opening.Identity.Dst) || hadRecords && !slices.Contains(own.nonEmpty, topic.As)
			}
			since = append(since, tail{topic.Name, logscan.Span{Part: p, Start: lane.Cursor.Dst}})
		}
		if gone {
			ended.Gone = append(ended.Gone, topic.Name)
		} else {
			tails = append(tails, since...)
		}
	}
	ended.Gained, err = r.countTails(ctx, tails)
	ended.Moved = r.movedGroups(ctx, s, ended.Gone)
	r.Plan.Ended = ended
	return err
}

// tail is the offsets of a partition from the end of its restored records on. topic is the archived name.
type tail struct {
	topic string
	logscan.Span
}

// countTails returns the applications' records in tails, by topic. Offsets that are not read in time count as records.
func (r *Restore) countTails(ctx context.Context, tails []tail) (map[string]model.Tally, error) {
	codecs, err := batch.NewCodecs(batch.MaxDecompressed)
	if err != nil {
		return nil, err
	}
	spans := logscan.Spans(ctx, r.dst, xslices.Map(tails, func(t tail) kafka.Part { return t.Part }), false)
	ctx, done := waiting.Optional(ctx, changesTimeout)
	defer done()
	counts := make([]model.Tally, len(tails))
	parallel.For(len(tails), countsAtOnce, func(i int) {
		log := logscan.Log{Cluster: r.dst, Part: tails[i].Part, Codecs: codecs, Isolation: logscan.FlagAborted}
		counts[i] = countRecords(ctx, log, max(tails[i].Start, spans[i].Start), spans[i].End)
	})
	gained := make(map[string]model.Tally)
	for i, t := range tails {
		if spans[i].Err != nil {
			return nil, fmt.Errorf("list the offsets of %s on %s: %w", t.Part, r.dst.Name(), spans[i].Err)
		}
		if counts[i].Records > 0 {
			gained[t.topic] = gained[t.topic].Plus(counts[i])
		}
	}
	return gained, nil
}

// countRecords leaves out markers, aborted records, and those that a failover or a schema registry's start appends.
func countRecords(ctx context.Context, log logscan.Log, from, to int64) model.Tally {
	count := model.Tally{Count: model.CountExact}
	for rec, err := range log.Records(ctx, from, to) {
		if err != nil {
			return count.Plus(model.Tally{Records: to - from, Count: model.CountAtMost})
		}
		from = rec.Offset + 1
		fills := slices.ContainsFunc(rec.Headers, func(h batch.RecordHeader) bool { return string(h.Key) == filler.Header })
		if !rec.Aborted && !fills && !logscan.IsNoop(rec.Record) {
			count.Records++
		}
	}
	return count
}

// movedGroups returns the groups whose committed offsets are not those that the restore has committed, apart from gone topics.
func (r *Restore) movedGroups(ctx context.Context, s *standby.State, gone []string) []string {
	ctx, done := waiting.Optional(ctx, changesTimeout)
	defer done()
	moved := []string{}
	if len(r.Plan.Groups) == 0 {
		return moved
	}
	now := checkpoint.Reread(ctx, r.dst, r.Plan.Groups)
	for group, bases := range s.Bases.All() {
		for k, base := range bases {
			name := cmp.Or(base.DstGroup, group)
			at, ok := now.Groups[name].Offsets[checkpoint.Key{Topic: r.link().TargetTopic(k.Topic), Partition: k.Partition}]
			if ok && at.Offset != base.Next && !slices.Contains(gone, k.Topic) {
				moved = append(moved, name)
				break
			}
		}
	}
	if len(now.Failed) > 0 {
		r.o.Log.Warn("cannot tell whether some groups have moved", "groups", phrase.List(slices.Sorted(maps.Keys(now.Failed))))
	}
	slices.Sort(moved)
	return moved
}

// gone reports whether a topic has lost all that an earlier run restored.
func (p Plan) gone(t Topic) bool { return p.Ended != nil && slices.Contains(p.Ended.Gone, t.Name) }

// Losses describes the topics that are gone.
func (p Plan) Losses() []string {
	return xslices.Map(xslices.Filter(p.Topics, p.gone), func(t Topic) string { return t.As + " was deleted or emptied after the restore" })
}

// FlagsFor returns the flags with which this restore's commit is restored for only some of its topics. They replace --at,
// --topics, --groups, --topic-config and --skip, which a restore would refuse if they matched nothing.
func (r *Restore) FlagsFor(topics []string) []string {
	list := func(names []string) string { return strings.Join(names, ",") }
	flags := []string{"--at", archive.TimeText(r.Plan.At), "--topics", list(topics)}
	hasGroups := slices.ContainsFunc(slices.Concat(slices.Collect(maps.Values(r.groupPartitions))...), func(k checkpoint.Key) bool {
		return slices.ContainsFunc(topics, func(topic string) bool { return r.link().TargetTopic(topic) == k.Topic })
	})
	if len(r.o.Groups) > 0 && hasGroups {
		flags = append(flags, "--groups", list(r.o.Groups))
	} else if len(r.o.Groups) > 0 && !r.o.NoGroups {
		flags = append(flags, "--no-groups")
	}
	for _, c := range r.Plan.Changes {
		if of := xslices.Filter(c.Topics, func(topic string) bool { return slices.Contains(topics, topic) }); len(of) > 0 {
			flags = append(flags, "--topic-config", list(of)+":"+c.Key+"="+c.Value)
		}
	}
	for _, s := range r.o.Skips {
		flags = append(flags, "--skip", s.String())
	}
	return flags
}
