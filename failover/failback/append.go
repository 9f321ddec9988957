package failback

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/failover"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/cut"
	"lockstep/internal/feature/produce"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/replicator"
	"lockstep/replicator/batch"
	"lockstep/replicator/term"
)

// appendAttempt is one attempt of an appender. It is stored with the run before any record is sent. Its producer id identifies
// the appended batches, so a resumed run can count them, and no link copies them back.
type appendAttempt struct {
	Producer int64 `json:"pid"`
	// Ends are the end offsets, before this attempt, of the partitions that no earlier attempt lists.
	Ends []partEnd `json:"ends,omitempty"`
}

// endsPerAttempt keeps an appendAttempt within one journal record. An attempt with more partitions is stored as several.
const endsPerAttempt = 1000

type partEnd struct {
	T   string `json:"t"`
	P   int32  `json:"p"`
	End int64  `json:"end"`
}

// appendRange selects the records at offsets [first, end) of one partition, to be appended to a partition of the other cluster.
type appendRange struct {
	from, to   kafka.Part
	first, end int64
	only       []cut.Range // unless nil, the records outside these are skipped
}

// appender appends records to topics of another cluster, each once and in order, however often the run is resumed. It serves
// --tail forward and the restore of topics.
type appender struct {
	from, to      *kafka.Cluster
	codecs        *batch.Codecs
	readCommitted bool // skip aborted transactions
	isRestore     bool // records must keep their timestamps, and none may be missing
	journal       *failover.Journal
	runID         string
	hold          *failover.Hold // the right to write to the run's journal; nil in a plan
	log           *slog.Logger
	progress      progress
}

func (a *appender) records(ctx context.Context, m appendRange) iter.Seq2[batch.Record, error] {
	return m.records(ctx, a.from, a.codecs, a.readCommitted)
}

// attempts returns the run's stored attempts, oldest first.
func (a *appender) attempts() ([]appendAttempt, error) {
	return failover.KeptOf[appendAttempt](a.journal, a.runID, keptAttempts)
}

// fenceEarlierAttempts seals each destination partition against the producers of earlier attempts. Otherwise a frozen process
// could wake up and write duplicates. The terms are placeholders: no attempt has producer id -1, so Seal fences each attempt's
// id with a direct marker. If the cluster denies or lacks those, it only logs a warning.
func (a *appender) fenceEarlierAttempts(ctx context.Context, ranges []appendRange) error {
	attempts, err := a.attempts()
	if err != nil {
		return err
	}
	sealer := term.NewSealer(a.to, a.runID, term.Options{Logger: a.log})
	for _, t := range slices.CompactFunc(attempts, func(a, b appendAttempt) bool { return a.Producer == b.Producer }) {
		targets := xslices.Map(ranges, func(m appendRange) term.Target {
			return term.Target{Part: m.to, Ends: model.Term{N: 1, PID: t.Producer}}
		})
		outcomes, _ := sealer.Seal(ctx, model.Term{N: 2, PID: -1}, targets)
		for p, o := range outcomes {
			if errors.Is(o.Err, term.ErrOldID) || errors.Is(o.Err, term.ErrNoSeal) {
				a.log.Warn("an earlier attempt of this run cannot be fenced without direct markers: make sure that its process has exited", "run", a.runID, "cluster", a.to.Name(), "error", o.Err)
				return nil
			}
			if o.Err != nil {
				return fmt.Errorf("fence an earlier attempt on %s: %w", p, o.Err)
			}
		}
	}
	return nil
}

// appendAll appends the ranges. It returns the number of appended records, including those of earlier attempts.
func (a *appender) appendAll(ctx context.Context, ranges []appendRange) (n int, err error) {
	if err := a.fenceEarlierAttempts(ctx, ranges); err != nil {
		return 0, err
	}
	var topics []string
	for _, m := range ranges {
		a.progress.expect(m.end - m.first)
		if !slices.Contains(topics, m.to.Topic) {
			topics = append(topics, m.to.Topic)
		}
	}
	limits, err := produce.BatchLimits(ctx, a.to, topics)
	if err != nil {
		return 0, err
	}
	for len(topics) > 0 { // one producer for all topics with the same batch size limit
		size := limits[topics[0]]
		appended, err := a.appendWithLimit(ctx, ranges, func(m appendRange) bool { return limits[m.to.Topic] == size }, size)
		n += appended
		if err != nil {
			return n, fmt.Errorf("append records to cluster %s: %w", a.to.Name(), err)
		}
		topics = slices.DeleteFunc(topics, func(t string) bool { return limits[t] == size })
	}
	return n, ctx.Err()
}

// appendWithLimit appends the selected ranges as one attempt, in batches of at most size bytes. It skips as many records of
// each range as earlier attempts have appended.
func (a *appender) appendWithLimit(ctx context.Context, ranges []appendRange, selected func(appendRange) bool, size int) (n int, err error) {
	cl, err := produce.NewProducer(a.to, "tail", size, kgo.ManualPartitioner())
	if err != nil {
		return 0, err
	}
	defer cl.Close()
	attempts, err := a.beginAttempt(ctx, ranges, cl.Client)
	if err != nil {
		return 0, err
	}
	for _, m := range ranges {
		if !selected(m) {
			continue
		}
		appended, err := a.findAppended(ctx, m, attempts)
		if err != nil {
			return n, err
		}
		for r, err := range a.progress.counting(a.records(ctx, m), m.first, m.end) {
			if err == nil && a.isRestore && appended.count == 1 {
				err = a.checkLast(ctx, m, appended, r)
			}
			if err != nil {
				return n, err
			}
			n++
			if appended.count > 0 {
				appended.count--
				continue
			}
			rec := produce.RecordOf(r)
			rec.Topic, rec.Partition = m.to.Topic, m.to.Partition
			if err := cl.Put(ctx, rec); err != nil {
				return n, err
			}
		}
	}
	return n, cl.Flush(ctx)
}

// beginAttempt stores a new attempt with the producer id of cl, and returns all attempts.
func (a *appender) beginAttempt(ctx context.Context, ranges []appendRange, cl *kgo.Client) ([]appendAttempt, error) {
	attempts, err := a.attempts()
	if err != nil {
		return nil, err
	}
	pid, _, err := cl.ProducerID(ctx)
	if err != nil {
		return nil, fmt.Errorf("get a producer id: %w", err)
	}
	next := appendAttempt{Producer: pid}
	var fresh []kafka.Part
	for _, m := range ranges {
		if _, ok := endBeforeAppend(attempts, m.to); !ok {
			fresh = append(fresh, m.to)
		}
	}
	if len(fresh) > 0 {
		for p, o := range a.to.ListOffsets(ctx, fresh, kafka.AtEnd, false) {
			if o.Err != nil {
				return nil, o.Err
			}
			if len(next.Ends) == endsPerAttempt {
				attempts = append(attempts, next)
				next = appendAttempt{Producer: pid}
			}
			next.Ends = append(next.Ends, partEnd{p.Topic, p.Partition, o.Offset})
		}
	}
	attempts = append(attempts, next)
	return attempts, failover.KeepAll(ctx, a.hold, keptAttempts, attempts)
}

// endBeforeAppend returns a partition's end offset before the first attempt that lists it; false if none does.
func endBeforeAppend(attempts []appendAttempt, p kafka.Part) (int64, bool) {
	for _, t := range attempts {
		for _, e := range t.Ends {
			if e.T == p.Topic && e.P == p.Partition {
				return e.End, true
			}
		}
	}
	return 0, false
}

// appendedRecords are the records of one appendRange that the destination already has.
type appendedRecords struct {
	count int
	spans []model.Span // Src is the offset on the destination, Dst the record's index, from 0
}

// findAppended scans the destination's batch headers for the records that the attempts have appended.
func (a *appender) findAppended(ctx context.Context, m appendRange, attempts []appendAttempt) (s appendedRecords, err error) {
	from, ok := endBeforeAppend(attempts, m.to)
	if !ok {
		return s, nil
	}
	if a.isRestore { // the topic may have been recreated since its end offset was stored
		start := a.to.ListOffsets(ctx, []kafka.Part{m.to}, kafka.AtStart, false)[m.to]
		if start.Err != nil {
			return s, start.Err
		}
		from = start.Offset
	}
	end := a.to.ListOffsets(ctx, []kafka.Part{m.to}, kafka.AtEnd, false)[m.to]
	if end.Err != nil {
		return s, end.Err
	}
	for h, err := range replicator.Headers(ctx, a.to, m.to, from, end.Offset) {
		if err != nil {
			return s, err
		}
		if h.Control() || !slices.ContainsFunc(attempts, func(f appendAttempt) bool { return f.Producer == h.PID }) {
			continue
		}
		if err := a.checkBatch(m, h); err != nil {
			return s, err
		}
		s.spans = append(s.spans, model.Span{Src: h.BaseOffset, Dst: int64(s.count), N: int64(h.Count)})
		s.count += int(h.Count)
	}
	return s, nil
}

// mapAppended pairs the appended records with their originals, in order. In the result, Src is the offset in m.to and Dst that
// in m.from: the link that uses it copies in the opposite direction.
func (a *appender) mapAppended(ctx context.Context, m appendRange, appended appendedRecords) (out []model.Span, err error) {
	span, inSpan := 0, int64(0) // the next record's index in appended.spans, and within that span
	for r, err := range a.records(ctx, m) {
		if err != nil {
			return nil, err
		}
		if span == len(appended.spans) {
			if a.isRestore {
				return nil, a.inexactError(m, whyRemoved)
			}
			break
		}
		appendedAt := appended.spans[span].Src + inSpan
		if n := len(out); n > 0 && out[n-1].Src+out[n-1].N == appendedAt && out[n-1].Dst+out[n-1].N == r.Offset {
			out[n-1].N++
		} else {
			out = append(out, model.Span{Src: appendedAt, Dst: r.Offset, N: 1})
		}
		inSpan++
		if inSpan == appended.spans[span].N {
			span++
			inSpan = 0
		}
	}
	if span < len(appended.spans) {
		if a.isRestore {
			return nil, a.inexactError(m, whyRemoved)
		}
		return nil, fmt.Errorf("%s has lost records since they were copied, so the offsets of the others cannot be mapped", m.from)
	}
	return out, ctx.Err()
}
