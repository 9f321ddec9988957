package archive

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"lockstep/internal/model"
)

// offsets is a range [from, to) of a run.
type offsets struct{ from, to int64 }

// Skipped says what Skip hides: the records that were archived after the commit of From, up to that of Until.
type Skipped struct {
	From    time.Time        `json:"from"`
	Until   time.Time        `json:"until"`
	Records map[string]int64 `json:"records"` // by topic that has any
	// Later are the topics that were selected or restored after the period. They keep whatever records they have of it.
	Later []string `json:"later,omitempty"`
	// Unsure are the topics that began in the period for an unknown reason. If they were selected then, their older records are hidden too.
	Unsure []string `json:"unsure,omitempty"`
}

// Skip hides from the readers of a state the records of some topics that may have been written between two times. A compacted
// topic then has the values that those records replaced. Call it before NewReader.
func (a *Archive) Skip(ctx context.Context, s *State, topics []string, from, to time.Time) (Skipped, error) {
	if !from.Before(s.Time) {
		return Skipped{}, model.Refused(fmt.Errorf("it begins after the commit that is read, which is of %s", TimeText(s.Time)))
	}
	if from.Before(s.Kept.From) {
		return Skipped{}, model.Refused(fmt.Errorf("it begins before %s, and earlier times have expired", TimeText(s.Kept.From)))
	}
	if to.After(s.Time) {
		to = s.Time
	}
	before, err := a.replayIntact(ctx, from)
	if err != nil {
		return Skipped{}, err
	}
	after, err := a.replayIntact(ctx, to)
	if err != nil {
		return Skipped{}, err
	}
	out, open := Skipped{From: before.Time, Records: make(map[string]int64)}, make(map[RunID]string)
	if err := a.History(ctx, s); err != nil {
		return Skipped{}, err
	}
	for _, name := range topics {
		for _, id := range s.Topics[name].Runs {
			open[id] = name
			// Where only compaction moves the log start offset, the replaced values may be below it.
			if was := before.Runs[id]; was != nil && s.Settings.Config(s.Topics[name], "cleanup.policy") == "compact" {
				s.Runs[id].Start = min(s.Runs[id].Start, was.Start)
			}
		}
		if err := cmp.Or(s.continues(before, name), s.continues(after, name)); err != nil {
			return Skipped{}, err
		}
	}
	// A run has all records up to a time in the first commit from then on in which it is not behind.
	for ; err == nil; err = a.applyNext(ctx, after) {
		for id, topic := range open {
			run := after.Runs[id]
			if after.Number < s.Number && (after.Time.Before(to) || run != nil && run.CaughtUp.Before(to)) {
				continue
			}
			delete(open, id)
			n := s.hide(id, before.Runs[id], run)
			older, known := s.broughtOlderRecords(topic, before)
			switch {
			case n > 0 && older:
				return Skipped{}, model.Refused(fmt.Errorf("%s was selected or restored in that period, so the archive cannot tell when its records were written; "+
					"leave it out with --topics, and restore it without --skip", topic))
			case n > 0:
				out.Records[topic] += n
				if !known {
					out.Unsure = append(out.Unsure, topic)
				}
			case run == nil && older:
				out.Later = append(out.Later, topic)
			}
		}
		out.Until = after.Time
		if len(open) == 0 {
			out.Later = slices.Compact(slices.Sorted(slices.Values(out.Later)))
			out.Unsure = slices.Compact(slices.Sorted(slices.Values(out.Unsure)))
			return out, nil
		}
	}
	return Skipped{}, err
}

// continues fails if a partition has had a new run since an earlier state, although its topic is the same.
func (s *State) continues(earlier *State, topic string) error {
	was, now := earlier.Topics[topic], s.Topics[topic]
	for p, id := range now.Runs {
		if p < len(was.Runs) && was.Runs[p] != id && !was.ID.Differs(now.ID) {
			return model.Refused(fmt.Errorf("%s/%d was archived again from its log start offset at %s, so the archive cannot tell when its records were written; choose an --at before that",
				topic, p, TimeText(s.Runs[id].Began)))
		}
	}
	return nil
}

// hide hides what a run gained between two states, and returns the number of records. A run is nil in a state before it began.
func (s *State) hide(id RunID, before, after *Run) int64 {
	if after == nil {
		return 0
	}
	if before == nil {
		before = &Run{Next: after.From}
	}
	if s.hidden == nil {
		s.hidden = make(map[RunID][]offsets)
	}
	s.hidden[id] = append(s.hidden[id], offsets{before.Next, after.Next})
	return after.Records - before.Records
}
