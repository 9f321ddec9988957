package export

import (
	"cmp"
	"context"
	"math"
	"reflect"
	"slices"
	"time"

	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/archive"
	"lockstep/internal/model"
	"lockstep/replicator/batch"
)

// exportEnded writes the runs that a topic had before it was deleted, truncated or no longer selected.
func (e *exporter) exportEnded(ctx context.Context, topic string) error {
	var states []*archive.State
	hasGap := slices.ContainsFunc(e.State.Gaps, func(g archive.Gap) bool { return g.Topic == topic })
	for i, p := range e.State.Periods[topic] {
		if !p.Ended || p.Records == 0 && !hasGap || e.from.before != nil && ended(e.from.before, topic, i) {
			continue
		}
		s, err := e.lastState(ctx, topic, i)
		if err == nil && s != nil {
			err = cmp.Or(e.findCleanDeletions(ctx, s, topic), e.Archive.History(ctx, s))
		}
		if archive.Unusable(err) {
			e.lackf("%s: its records from before it was %s are left out: %v", topic, cmp.Or(p.EndedBy.Text(), "deleted, recreated or truncated"), err)
		} else if err != nil {
			return err
		} else if s != nil {
			states = append(states, s)
		}
	}
	states = append(states, e.State)
	for _, s := range states {
		for _, id := range s.Topics[topic].Runs {
			e.firstOffsets[id] = s.Runs[id].From
		}
	}
	for i, s := range states[:len(states)-1] {
		for _, later := range states[i+1:] {
			if err := e.findRepeated(ctx, topic, s, later); err != nil {
				return err
			}
		}
		if err := e.export(ctx, s, []string{topic}, states[i+1].Topics[topic].Runs); err != nil {
			return err
		}
	}
	return nil
}

// findCleanDeletions finds the runs of a topic whose deletion overtook their last commit, and which the commit before has whole.
// They lack no more than if the topic had been deleted between the two.
func (e *exporter) findCleanDeletions(ctx context.Context, last *archive.State, topic string) error {
	runs := xslices.Filter(last.Topics[topic].Runs, last.FoundDeleted)
	if len(runs) == 0 {
		return nil
	}
	before, err := e.Archive.At(ctx, last.Time.Add(-time.Nanosecond))
	if model.IsRefused(err) || archive.Unusable(err) { // nothing shows that the runs were whole
		return nil
	} else if err != nil {
		return err
	}
	for _, id := range runs {
		e.deletedWhole[id] = before.Runs[id] != nil && before.Lacks(id) == ""
	}
	return nil
}

// noteUnselected names the times in the export's period in which the source had a topic, and the archive did not select it.
func (e *exporter) noteUnselected(topic string) {
	periods := e.State.Periods[topic]
	for i, p := range periods {
		last := cmp.Or(p.Last, p.Until)
		switch {
		case p.EndedBy != archive.ReasonUnselected, !e.Period.To.IsZero() && e.Period.To.Before(last):
		case i == len(periods)-1:
			e.notef("%s is no longer selected, so its records after %s are missing", topic, archive.TimeText(last))
		case !e.Period.From.After(periods[i+1].From):
			e.notef("%s was not selected after %s, and lacks the records that the source deleted until it was selected again", topic, archive.TimeText(last))
		}
	}
}

func ended(s *archive.State, topic string, period int) bool {
	return period < len(s.Periods[topic]) && s.Periods[topic][period].Ended
}

// lastState returns the state before the commit that ended a period, or nil if it has expired. That is the state of Period.Until
// unless the topic was behind when it ended, so the search starts there with short steps.
func (e *exporter) lastState(ctx context.Context, topic string, period int) (last *archive.State, _ error) {
	low, after, step := time.Unix(0, 0), e.State, time.Duration(math.MaxInt64/2)
	if until := e.State.Periods[topic][period].Until; !until.IsZero() {
		var err error
		if last, err = e.Archive.At(ctx, until); err != nil {
			return nil, err
		}
		low, step = until, max(last.Every+last.Every/2, time.Millisecond)
	}
	for after.Time.Sub(low) > time.Nanosecond && (last == nil || last.Number+1 < after.Number) {
		step = min(step, after.Time.Sub(low)/2)
		probe := low.Add(step)
		switch s, err := e.Archive.At(ctx, probe); {
		case model.IsRefused(err): // before the oldest commit
			low = probe
		case err != nil:
			return nil, err
		case ended(s, topic, period):
			after = s
		default:
			low, last, step = probe, s, 2*step
		}
	}
	return last, nil
}

// findRepeated finds the records that a later run has in common with an earlier one: after a truncation, a partition is archived
// again from its log start offset. Two logs of one partition are equal up to an offset and differ from there.
func (e *exporter) findRepeated(ctx context.Context, topic string, earlier, later *archive.State) error {
	was, now := earlier.Topics[topic], later.Topics[topic]
	if was.ID.Differs(now.ID) || len(now.Runs) == 0 {
		return nil
	}
	old, err := e.Archive.NewReader(ctx, earlier, []string{topic})
	if err != nil {
		return err
	}
	current, err := e.Archive.NewReader(ctx, later, []string{topic})
	if err != nil {
		return err
	}
	for p := range min(len(was.Runs), len(now.Runs)) {
		a, b := was.Runs[p], now.Runs[p]
		low, high := max(earlier.Runs[a].From, later.Runs[b].From), min(earlier.Runs[a].Next, later.Runs[b].Next)
		for a != b && low < high {
			middle := low + (high-low)/2
			x, err := e.firstRecord(ctx, current, b, middle, high)
			var y *writtenRecord
			if x != nil {
				y, err = e.firstRecord(ctx, old, a, x.Offset, high)
			}
			switch {
			case archive.Unusable(err):
				e.lackf("%s/%d was archived twice, and records from offset %d on may be exported twice: %v", topic, p, low, err)
				high = low
			case err != nil:
				return err
			case x != nil && reflect.DeepEqual(x, y):
				low = x.Offset + 1
				if low > e.repeated[b].end {
					e.repeated[b] = repeat{low, dayOf(x.Timestamp)}
				}
			default:
				high = middle
			}
		}
	}
	return nil
}

// writtenRecord is a record with its leader epoch, which distinguishes it from an equal one that another leader wrote at that offset.
type writtenRecord struct {
	batch.Record
	leaderEpoch int32
}

// firstRecord returns the first record in the offsets [from, to), or nil.
func (e *exporter) firstRecord(ctx context.Context, r *archive.Reader, run archive.RunID, from, to int64) (*writtenRecord, error) {
	for from < to {
		read := &archive.Read{Run: run, Offset: from}
		if r.Fetch(ctx, []*archive.Read{read}, 1); read.Err != nil {
			return nil, read.Err
		}
		for _, chunk := range read.Chunks {
			for h, b := range batch.Split(chunk.Batches) {
				if h.Next() <= from {
					continue
				}
				records, err := e.codecs.AppendRecords(nil, b, from)
				if err != nil {
					return nil, err
				}
				if records = slices.DeleteFunc(records, func(r batch.Record) bool { return r.Offset >= to }); len(records) > 0 {
					return &writtenRecord{records[0], h.LeaderEpoch}, nil
				}
			}
			from = chunk.To
		}
	}
	return nil, nil
}
