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
	"lockstep/internal/feature/produce"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/replicator"
	"lockstep/replicator/batch"
	"lockstep/replicator/term"
)

// appending is a try to append records of one cluster to topics of the other. It is kept before anything is sent: the batches of
// its producer id are those records, so that whoever goes on counts what stands there already, and no link copies them back.
type appending struct {
	Producer int64 `json:"pid"`
	// Ends are where partitions ended before it that no earlier try had appended to.
	Ends []partEnd `json:"ends,omitempty"`
}

// endsPerTry keeps an appending within a record of the journal. A try with more partitions is stored as several.
const endsPerTry = 1000

type partEnd struct {
	T   string `json:"t"`
	P   int32  `json:"p"`
	End int64  `json:"end"`
}

// moved are the records of one partition that are appended to one of the other cluster.
type moved struct {
	from, to   kafka.Part
	first, end int64
}

// appender appends records to topics of another cluster, each once and in order, however often it is begun anew.
type appender struct {
	from, to  *kafka.Cluster
	codecs    *batch.Codecs
	committed bool // only what consumers of committed records see
	restores  bool // records must keep their timestamps, and none may be missing
	journal   *failover.Journal
	run       string
	hold      *failover.Hold // nil for one who only looks
	log       *slog.Logger
	progress  progress
}

func (a *appender) records(ctx context.Context, m moved) iter.Seq2[batch.Record, error] {
	return records(ctx, a.from, a.codecs, m.from, m.first, m.end, a.committed)
}

// tries returns the tries so far.
func (a *appender) tries() ([]appending, error) {
	return failover.KeptOf[appending](a.journal, a.run, keptAppending)
}

// shut ends the producers of earlier tries on each partition. Whoever was frozen in one may wake up and go on, and what it sent would
// stand there twice.
func (a *appender) shut(ctx context.Context, all []moved) error {
	tries, err := a.tries()
	if err != nil {
		return err
	}
	sealer := term.NewSealer(a.to, a.run, term.Options{Logger: a.log})
	for _, t := range slices.CompactFunc(tries, func(a, b appending) bool { return a.Producer == b.Producer }) {
		targets := xslices.Map(all, func(m moved) term.Target { return term.Target{Part: m.to, Ends: model.Term{N: 1, PID: t.Producer}} })
		outcomes, _ := sealer.Seal(ctx, model.Term{N: 2, PID: -1}, targets)
		for p, o := range outcomes {
			if errors.Is(o.Err, term.ErrOldID) || errors.Is(o.Err, term.ErrNoSeal) {
				a.log.Warn("an earlier attempt of this run cannot be fenced without direct markers: make sure that its process has exited", "run", a.run, "cluster", a.to.Name(), "error", o.Err)
				return nil
			}
			if o.Err != nil {
				return fmt.Errorf("fence an earlier attempt on %s: %w", p, o.Err)
			}
		}
	}
	return nil
}

// all appends, and returns how many records stand there by now.
func (a *appender) all(ctx context.Context, all []moved) (n int, err error) {
	if err := a.shut(ctx, all); err != nil {
		return 0, err
	}
	var topics []string
	for _, m := range all {
		a.progress.expect(m.end - m.first)
		if !slices.Contains(topics, m.to.Topic) {
			topics = append(topics, m.to.Topic)
		}
	}
	limits, err := produce.BatchLimits(ctx, a.to, topics)
	if err != nil {
		return 0, err
	}
	most := func(topic string) int { return limits[topic] }
	for len(topics) > 0 { // topics that take batches of the same size go together
		size := most(topics[0])
		now, err := a.some(ctx, all, func(m moved) bool { return most(m.to.Topic) == size }, size)
		if n += now; err != nil {
			return n, fmt.Errorf("append records to cluster %s: %w", a.to.Name(), err)
		}
		topics = slices.DeleteFunc(topics, func(t string) bool { return most(t) == size })
	}
	return n, ctx.Err()
}

// some appends to topics that take batches of the same size.
func (a *appender) some(ctx context.Context, all []moved, mine func(moved) bool, size int) (n int, err error) {
	cl, err := produce.NewProducer(a.to, "tail", size, kgo.ManualPartitioner())
	if err != nil {
		return 0, err
	}
	defer cl.Close()
	tries, err := a.begin(ctx, all, cl.Client)
	if err != nil {
		return 0, err
	}
	for _, m := range all {
		if !mine(m) {
			continue
		}
		there, err := a.standing(ctx, m, tries)
		if err != nil {
			return n, err
		}
		for r, err := range a.progress.counting(a.records(ctx, m), m.first, m.end) {
			if err == nil && a.restores && there.n == 1 {
				err = a.checkLast(ctx, m, there, r)
			}
			if err != nil {
				return n, err
			}
			if n++; there.n > 0 {
				there.n--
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

// begin keeps the producer id of a new try, and where partitions end now that none has appended to yet.
func (a *appender) begin(ctx context.Context, all []moved, cl *kgo.Client) ([]appending, error) {
	tries, err := a.tries()
	if err != nil {
		return nil, err
	}
	pid, _, err := cl.ProducerID(ctx)
	if err != nil {
		return nil, fmt.Errorf("get a producer id: %w", err)
	}
	next := appending{Producer: pid}
	var fresh []kafka.Part
	for _, m := range all {
		if _, ok := began(tries, m.to); !ok {
			fresh = append(fresh, m.to)
		}
	}
	if len(fresh) > 0 {
		for p, o := range a.to.ListOffsets(ctx, fresh, kafka.AtEnd, false) {
			if o.Err != nil {
				return nil, o.Err
			}
			if len(next.Ends) == endsPerTry {
				tries, next = append(tries, next), appending{Producer: pid}
			}
			next.Ends = append(next.Ends, partEnd{p.Topic, p.Partition, o.Offset})
		}
	}
	tries = append(tries, next)
	return tries, failover.KeepAll(ctx, a.hold, keptAppending, tries)
}

// began returns where a partition ended before the first try that appended to it.
func began(tries []appending, p kafka.Part) (int64, bool) {
	for _, t := range tries {
		for _, e := range t.Ends {
			if e.T == p.Topic && e.P == p.Partition {
				return e.End, true
			}
		}
	}
	return 0, false
}

// standing is what stands already of one partition's records.
type standing struct {
	n     int          // records
	spans []model.Span // where: their offsets are in Src, and in Dst the numbers of the records, from 0 on
}

// standing finds what earlier tries have appended.
func (a *appender) standing(ctx context.Context, m moved, tries []appending) (s standing, err error) {
	from, ok := began(tries, m.to)
	if !ok {
		return s, nil
	}
	if a.restores { // the topic may have been recreated since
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
		if h.Control() || !slices.ContainsFunc(tries, func(f appending) bool { return f.Producer == h.PID }) {
			continue
		}
		if err := a.checkBatch(m, h); err != nil {
			return s, err
		}
		s.spans = append(s.spans, model.Span{Src: h.BaseOffset, Dst: int64(s.n), N: int64(h.Count)})
		s.n += int(h.Count)
	}
	return s, nil
}

// joined says where the appended records stand, in Src, and where they came from, in Dst.
func (a *appender) joined(ctx context.Context, m moved, there standing) (out []model.Span, err error) {
	next, in := 0, int64(0) // the span, and the record in it
	for r, err := range a.records(ctx, m) {
		if err != nil {
			return nil, err
		}
		if next == len(there.spans) {
			if a.restores {
				return nil, a.inexact(m, whyRemoved)
			}
			break
		}
		now := there.spans[next].Src + in
		if n := len(out); n > 0 && out[n-1].Src+out[n-1].N == now && out[n-1].Dst+out[n-1].N == r.Offset {
			out[n-1].N++
		} else {
			out = append(out, model.Span{Src: now, Dst: r.Offset, N: 1})
		}
		if in++; in == there.spans[next].N {
			next, in = next+1, 0
		}
	}
	if next < len(there.spans) {
		if a.restores {
			return nil, a.inexact(m, whyRemoved)
		}
		return nil, fmt.Errorf("%s has lost records since they were copied, so the offsets of the others cannot be mapped", m.from)
	}
	return out, ctx.Err()
}
