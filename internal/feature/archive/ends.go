package archive

import (
	"context"
	"slices"
	"time"
)

// The rate of a partition is taken from the commits of its last minute, within these bounds.
const minRateCommits, maxRateCommits = 3, 60

// End is the last that an archive knows of a source partition.
type End struct {
	Offset int64 // the high watermark
	At     time.Time
	Until  time.Time // when the topic was found deleted; zero if it may still grow
	Rate   float64   // offsets a second, at the recent peak
	// Measured is false if the writer was behind, or has seen the partition for under a second.
	Measured bool
}

// NewestEnds returns the ends of the partitions of some topics of s, from the last commit that has each topic or a restore of it.
func (a *Archive) NewestEnds(ctx context.Context, s *State, topics []string) (map[string][]End, error) {
	newest, err := a.replay(ctx, time.Time{})
	if err != nil {
		return nil, err
	}
	read, rates := map[time.Time]*State{}, map[*State]map[RunID]float64{}
	ends := make(map[string][]End, len(topics))
	for _, name := range topics {
		lasts, deletedAt, err := a.lastStatesOf(ctx, name, s, newest, read)
		if err != nil {
			return nil, err
		}
		last := lasts[len(lasts)-1]
		if rates[last] == nil {
			rates[last] = last.rates(a.recentCommits(ctx, last))
		}
		for p, id := range last.Topics[name].Runs {
			rate, measured := rates[last][id]
			end := End{At: last.Time, Until: deletedAt, Rate: rate, Measured: measured}
			for _, state := range lasts {
				if runs := state.Topics[name].Runs; p < len(runs) {
					end.Offset = max(end.Offset, state.Runs[runs[p]].Next, state.Open[runs[p]].To)
				}
			}
			ends[name] = append(ends[name], end)
		}
	}
	return ends, nil
}

// lastStatesOf returns the newest state that has a topic of s, then that of each restore which replaced it, and when the last of them
// was found deleted. read has the states of earlier calls.
func (a *Archive) lastStatesOf(ctx context.Context, topic string, s, newest *State, read map[time.Time]*State) (lasts []*State, deletedAt time.Time, err error) {
	lasts = []*State{s}
	read[newest.Time] = newest
	for _, p := range newest.Periods[topic] {
		at := newest.Time
		if p.Ended {
			at = slices.MaxFunc([]time.Time{p.Until, p.Last}, time.Time.Compare)
		}
		if at.Before(s.Time) {
			continue
		}
		if read[at] == nil {
			read[at], err = a.replay(ctx, at)
		}
		if err != nil {
			return nil, deletedAt, err
		}
		switch t, ok := read[at].Topics[topic]; {
		case ok && !t.ID.Differs(lasts[len(lasts)-1].Topics[topic].ID):
			lasts[len(lasts)-1] = read[at]
		case slices.ContainsFunc(t.Restores, func(r Restore) bool { return r.Topic == topic }):
			lasts = append(lasts, read[at])
		default:
			continue
		}
		deletedAt = time.Time{}
		if p.EndedBy == ReasonDeleted {
			deletedAt = p.EndedAt
		}
	}
	return lasts, deletedAt, nil
}

// recentCommits returns the last commits of s, oldest first, as far back as all can be read.
func (a *Archive) recentCommits(ctx context.Context, s *State) (recent []*commit) {
	n := min(max(minRateCommits, int64(time.Minute/max(s.Every, time.Second))), maxRateCommits)
	for c, err := range a.commits(ctx, max(s.Kept.After, s.Number-n), s.Number) {
		recent = append(recent, c)
		if err != nil {
			recent = nil
		}
	}
	return recent
}

// rates returns for each run the highest mean rate from one of the recent commits up to s. A commit in which the writer was behind
// does not show the source's end, so it is left out.
func (s *State) rates(recent []*commit) map[RunID]float64 {
	rates, next := make(map[RunID]float64), make(map[RunID]int64, len(s.Runs))
	for id, run := range s.Runs {
		if s.Behind[id] == "" {
			next[id] = run.Next
		}
	}
	for _, c := range slices.Backward(recent) {
		elapsed := s.Time.Sub(c.Time)
		for id, end := range next {
			if run := s.Runs[id]; elapsed >= time.Second && c.Behind[id] == "" && !c.Time.Before(run.Began) {
				gained := max(run.Next, s.Open[id].To) - max(end, c.Open[id].To)
				rates[id] = max(rates[id], float64(gained)/elapsed.Seconds())
			}
		}
		for _, e := range c.Extents {
			if end, ok := next[e.Run]; ok {
				next[e.Run] = min(end, e.From)
			}
		}
	}
	return rates
}
