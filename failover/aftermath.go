package failover

import (
	"context"
	"fmt"
	"slices"

	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator"
)

// Aftermath is what can be said of a failover once it is over.
type Aftermath struct {
	Source error        // why the old source does not answer; nil when it does
	Lost   []model.Lost // what never arrived, in order
	Risks  []model.TopicRisk
	// Intruder is a record that was written to the old source since; nil where there is none.
	Intruder *Intruder
}

// After looks at what a failover left. Once the old source answers again it tells exactly what never arrived.
func (s *Standby) After(ctx context.Context, run model.FailoverRun) (Aftermath, error) {
	if err := s.View.Barrier(ctx); err != nil {
		return Aftermath{}, err
	}
	p := Picture{At: run.Stopped()} // what waited then did not wait any longer
	parts, meta, err := s.lanes(ctx, run.Plan.Options.Topics)
	if err != nil {
		return Aftermath{}, err
	}
	p.Lanes = s.gather(parts, meta)
	s.landOpen(ctx, p.Lanes)
	ends := s.askSource(ctx, &p, sourceParts(p.Lanes))
	stop := offsetsync.Stop{ID: run.ID, At: run.Stopped(), Topics: run.Plan.Options.Topics}
	a := Aftermath{Source: p.Source}
	if p.Source == nil {
		w := NewWatch(s.Src, s.View, s.Journal, s.Link.Name)
		s.sourceEnds(ctx, &p, upTo(ends, w.since(ctx, stop, w.cursors(stop))))
		a.Intruder, a.Source = w.Look(ctx, stop)
	}
	for i := range p.Lanes {
		l := &p.Lanes[i]
		l.Moved = l.Moved && len(run.Plan.Options.Topics) == 0 // a wave has only its own topics
		if l.Seen.Reason == model.ReasonSourceReplaced {
			l.Readable = -1 // its offsets mean other records than those that were copied
		}
		lost := model.Lost{Topic: l.Topic, Partition: l.Partition, From: l.State.Cursor.Src}
		if l.Readable >= 0 {
			to := max(l.Readable, lost.From)
			lost.To = &to
		}
		if lost.To == nil || *lost.To > lost.From {
			a.Lost = append(a.Lost, lost)
		}
	}
	a.Risks = risks(p)
	return a, ctx.Err()
}

// landOpen brings lanes whose end is not stored yet up to what the target holds. Where that is not known nothing is said of them.
func (s *Standby) landOpen(ctx context.Context, lanes []Lane) {
	var open []Lane
	var at []int
	for i, l := range lanes {
		if !replicator.Ended(l.State) {
			open, at = append(open, l), append(at, i)
		}
	}
	s.land(ctx, open)
	for i, l := range open {
		if l.Err != nil {
			l.Found = false
		}
		lanes[at[i]] = l
	}
}

// upTo leaves out what was written to the source since a stop: that is a stranger's, and not what the failover lost.
func upTo(ends map[kafka.Part]kafka.Offset, since map[kafka.Part]int64) map[kafka.Part]kafka.Offset {
	for p, e := range ends {
		if at, ok := since[p]; ok && at < e.Offset {
			e.Offset = at
			ends[p] = e
		}
	}
	return ends
}

// Text says in one line where the figures of what is missing come from.
func (a Aftermath) Text() string {
	if a.Source == nil && len(a.Lost) == 0 {
		return "the old source answers: everything that it held at the failover has arrived"
	}
	if a.Source == nil && slices.ContainsFunc(a.Lost, func(l model.Lost) bool { return l.To == nil }) {
		return "the old source answers, but differs from what was copied: lockstep failback plan compares the records"
	}
	if a.Source == nil {
		return "the old source answers: it has these records, which were never copied"
	}
	return fmt.Sprintf("the old source does not answer (%v): these are the last known values", a.Source)
}
