package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sort"
	"time"

	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/cut"
	"lockstep/internal/model"
	"lockstep/replicator/batch"
)

// Transactions is what a commit with transactions: whole says of its cut. A reader that ignores it gets all archived records.
type Transactions struct {
	// CutIn is the time of the newest commit with a cut, which is usually this one. That cut has everything that was written
	// before CutAt. Both are zero before the first.
	CutIn     time.Time                            `json:"cut_in,omitzero"`
	CutAt     time.Time                            `json:"cut_at,omitzero"`
	HeldBy    string                               `json:"held_by,omitempty"`
	Remedy    model.Advice                         `json:"remedy,omitempty"`    // for HeldBy
	Uncovered map[string][]model.UncoveredProducer `json:"uncovered,omitempty"` // by topic

	// The commit's own cut differs in these from its state.
	LeftOut map[RunID][]cut.Range    `json:"left_out,omitempty"`
	Starts  map[RunID]int64          `json:"starts,omitempty"`
	Offsets map[OffsetKey]*Committed `json:"offsets,omitempty"`
}

// ErrNoCut is wrapped by the errors of AtCut after which the state can be read as it is.
var ErrNoCut = errors.New("there is no cut")

// AtCut returns a state for readers that has only whole transactions: s itself, changed, or that of an earlier commit. Call it
// before History, Skip and NewReader.
func (a *Archive) AtCut(ctx context.Context, s *State) (*State, error) {
	at, err := a.withCut(ctx, s)
	if err != nil {
		return nil, err
	}
	t := at.Transactions
	for id, start := range t.Starts {
		if run := at.Runs[id]; run != nil && start < run.From {
			return nil, fmt.Errorf("%w: records that it needs have expired", ErrNoCut)
		}
	}
	for id := range at.Runs {
		at.Runs[id] = at.withStartOfCut(id)
	}
	at.uncut = slices.Collect(maps.Keys(s.Offsets))
	applyChanges(at.Offsets, t.Offsets)
	at.cutFor = s
	at.loss = s.loss
	at.twin = s.twin
	return at, nil
}

// withCut returns the state of the newest commit up to s that has a cut.
func (a *Archive) withCut(ctx context.Context, s *State) (*State, error) {
	t := s.Transactions
	switch {
	case t == nil:
		return nil, fmt.Errorf("%w: the commit of %s was written without transactions: whole", ErrNoCut, TimeText(s.Time))
	case t.CutIn.IsZero():
		return nil, fmt.Errorf("%w since the option was turned on", ErrNoCut)
	case s.hasCut():
		return s, nil
	}
	earlier, err := a.At(ctx, t.CutIn)
	switch {
	case model.IsRefused(err) || Unusable(err):
		return nil, fmt.Errorf("%w that can be read: %s", ErrNoCut, err.Error())
	case err != nil:
		return nil, err
	case !earlier.hasCut():
		return nil, fmt.Errorf("%w in the commit of %s", ErrNoCut, TimeText(earlier.Time))
	}
	return earlier, nil
}

func (s *State) hasCut() bool { return s.Transactions != nil && s.Transactions.CutIn.Equal(s.Time) }

// withStartOfCut returns a copy of a run, with the log start offset that the commit's cut has.
func (s *State) withStartOfCut(id RunID) *Run {
	run := *s.Runs[id]
	if start, ok := cmp.Or(s.Transactions, &Transactions{}).Starts[id]; ok {
		run.Start = min(run.Start, start)
	}
	return &run
}

// IsCut reports whether the state is a result of AtCut.
func (s *State) IsCut() bool { return s.cutFor != nil }

// Selected returns the state that was given to AtCut, or else s.
func (s *State) Selected() *State { return cmp.Or(s.cutFor, s) }

// Cut describes the newest cut for all topics. It is nil for a commit without transactions: whole.
func (s *State) Cut() *model.ArchiveCut { return s.CutOf(slices.Sorted(maps.Keys(s.Topics))) }

// CutOf is Cut for some topics, which are sorted.
func (s *State) CutOf(topics []string) *model.ArchiveCut {
	t, selected := s.Transactions, s.Selected()
	if t == nil {
		return nil
	}
	out := &model.ArchiveCut{At: t.CutAt, HeldBy: selected.Transactions.HeldBy, Next: selected.Transactions.Remedy.Steps(),
		Uncovered: make(map[string][]model.UncoveredProducer)}
	for _, topic := range topics {
		if named := t.Uncovered[topic]; len(named) > 0 {
			out.Uncovered[topic] = named
		}
	}
	if !t.CutAt.IsZero() {
		age := selected.Time.Sub(t.CutAt)
		out.AgeSeconds = age.Seconds()
		out.Stale = age.Abs() > selected.Tolerance()
	}
	out.NotWhole = s.whyNotWhole(topics)
	out.Whole = out.NotWhole == "" && len(out.Uncovered) == 0
	return out
}

func (s *State) whyNotWhole(topics []string) string {
	switch t := s.Transactions; {
	case t.CutIn.IsZero():
		return "there is no cut since the option was turned on"
	case !s.hasCut() && t.CutIn.Before(s.Kept.From):
		return "the last cut has expired"
	case s.loss != nil:
		return "some commits are unusable"
	case slices.ContainsFunc(s.GapsOf(topics), func(g Gap) bool { return g.To > s.Runs[g.Run].Start }):
		return "the records have a gap"
	}
	return ""
}

// LeftOut counts the records of some topics that AtCut has taken from the state.
func (s *State) LeftOut(topics []string) (records int64) {
	selected := s.Selected()
	for _, topic := range topics {
		for _, id := range selected.Topics[topic].Runs {
			records += selected.Runs[id].Records - cmp.Or(s.Runs[id], &Run{}).Records
			for _, r := range s.leftOut(id) {
				records += r.Records
			}
		}
	}
	return records
}

// LeftOutGroups returns the groups from which AtCut has taken all offsets in some topics.
func (s *State) LeftOutGroups(topics []string) []string {
	selected, groups := xslices.SetOf(topics), make(map[string]bool)
	for _, k := range s.uncut {
		if selected[k.Topic] {
			groups[k.Group] = true
		}
	}
	for k := range s.Offsets {
		if selected[k.Topic] {
			delete(groups, k.Group)
		}
	}
	return slices.Sorted(maps.Keys(groups))
}

func (s *State) leftOut(id RunID) []cut.Range {
	if !s.IsCut() {
		return nil
	}
	return s.Transactions.LeftOut[id]
}

// without returns the piece's batches that are in none of the ranges.
func (p *piece) without(ranges []cut.Range) []byte {
	if len(ranges) == 0 || p.to <= ranges[0].From {
		return p.batches
	}
	var out []byte
	for h, b := range batch.Split(p.batches) {
		i := sort.Search(len(ranges), func(i int) bool { return ranges[i].To > h.BaseOffset })
		if i == len(ranges) || h.BaseOffset < ranges[i].From {
			out = append(out, b...)
		}
	}
	return out
}
