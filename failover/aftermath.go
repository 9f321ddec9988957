package failover

import (
	"cmp"
	"context"
	"slices"

	"lockstep/checkpoint"
	"lockstep/internal/base/phrase"
	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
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
	Records  int64 // the sum of Risks
	Known    bool  // false if the source may have held more than Records
}

// After looks at what a failover left. Once the old source answers again it tells exactly what never arrived.
func (s *Standby) After(ctx context.Context, run model.FailoverRun) (Aftermath, error) {
	if err := s.View.Barrier(ctx); err != nil {
		return Aftermath{}, err
	}
	p := Picture{At: run.Stopped(), Link: s.Link, Inventory: s.picture(run.Plan.Options.Topics).Inventory} // what waited then did not wait any longer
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
		since := w.since(ctx, stop, w.cursors(stop))
		s.sourceEnds(ctx, &p, upTo(ends, since))
		a.Known = s.endsAreFinal(ctx, p.Lanes, since)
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
	switch {
	case a.Known:
		a.Risks = s.countedRisks(ctx, p)
	case run.Plan.Options.Planned && run.State == model.RunDone: // it has read the end offsets after the producers stopped
		a.Risks, a.Known = run.Plan.RPO, true
	default:
		a.Risks = risks(p)
	}
	for _, r := range a.Risks {
		a.Known = a.Known && r.Records != nil
		a.Records += *cmp.Or(r.Records, new(int64))
	}
	return a, ctx.Err()
}

// endsAreFinal reports whether the old source still has the logs that were copied, and no transaction from before the failover is open.
func (s *Standby) endsAreFinal(ctx context.Context, lanes []Lane, since map[kafka.Part]int64) bool {
	recreated, err := s.recreatedKeys(ctx, lanes)
	ends := upTo(s.Src.ListOffsets(ctx, sourceParts(lanes), kafka.AtEnd, false), since)
	return err == nil && !slices.ContainsFunc(lanes, func(l Lane) bool {
		end := ends[kafka.Part{Topic: l.Topic, Partition: l.Partition}]
		differs := recreated[checkpoint.Key{Topic: l.Topic, Partition: l.Partition}] || end.Offset < l.State.Cursor.Src
		return !l.deleted() && (end.Err != nil || differs || end.Offset > l.Readable)
	})
}

// countedRisks is risks without the offsets that hold no record, such as markers.
func (s *Standby) countedRisks(ctx context.Context, p Picture) []model.TopicRisk {
	ctx, cancel := context.WithTimeout(ctx, watchPatience)
	defer cancel()
	log := logscan.Log{Cluster: s.Src, Isolation: logscan.IsolationOf(s.Link.Isolation != "read_uncommitted")}
	return sumRisks(p, func(l *Lane) int64 {
		log.Part = kafka.Part{Topic: l.Topic, Partition: l.Partition}
		return l.inHoles(0) + log.Count(ctx, l.Readable-l.Missing(), l.Readable) - l.Missing()
	})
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

// Text says in one line what was lost, or why that is not known.
func (a Aftermath) Text() string {
	switch {
	case a.Known && a.Records == 0:
		return "nothing was lost: everything that the old source held at the failover has arrived"
	case a.Known:
		return "the failover lost " + phrase.GroupedCount(a.Records, "record")
	case a.Source == nil:
		return "the old source has an open transaction, or differs from what was copied: lockstep failback plan compares the records"
	}
	return "the loss is not known yet, since the old source cannot be read: " + a.Source.Error()
}
