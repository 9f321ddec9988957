package restore

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"lockstep/config"
	"lockstep/internal/base/input"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/archive"
	"lockstep/internal/model"
)

// Transactions says whether a restore has whole transactions.
type Transactions struct {
	model.ArchiveCut
	LeftOut int64 `json:"left_out"` // archived records that --transactions all would add
}

// CheckTransactions checks the value of --transactions. The empty one means whole, if the commit was written so.
func CheckTransactions(mode string) error {
	if mode != "" && mode != config.TransactionsWhole && mode != config.TransactionsAll {
		return fmt.Errorf("%w --transactions: %q is neither whole nor all", ErrOptions, mode)
	}
	return nil
}

// ApplyCut returns the state to read with a value of --transactions, and why it is not at the cut that its commit should have.
func ApplyCut(ctx context.Context, from *archive.Archive, s *archive.State, mode string) (_ *archive.State, notWhole string, _ error) {
	switch {
	case s.Transactions == nil && mode != config.TransactionsWhole:
		return s, "", nil
	case mode == config.TransactionsAll:
		return s, "--transactions all ignores the cut", nil
	}
	atCut, err := from.AtCut(ctx, s)
	switch {
	case !errors.Is(err, archive.ErrNoCut):
		return atCut, "", err
	case mode == config.TransactionsWhole:
		return nil, "", refusedf("--transactions whole: %w; choose another --at, or accept partial ones with --transactions all", err)
	}
	return s, err.Error(), nil
}

// DescribeCut describes the results of ApplyCut for some topics. It returns nil for a commit without transactions: whole.
func DescribeCut(s *archive.State, topics []string, notWhole string) *Transactions {
	c := s.CutOf(topics)
	if c == nil {
		return nil
	}
	t := &Transactions{*c, s.LeftOut(topics)}
	if notWhole != "" {
		t.Deny(notWhole)
	}
	return t
}

// Deny says why transactions may be partial, unless there is a reason already. t may be nil.
func (t *Transactions) Deny(why string) {
	if t != nil && t.NotWhole == "" {
		t.Whole = false
		t.NotWhole = why
	}
}

// selectCommit replaces the state by that of an interrupted restore, and applies its cut. resumed says that --at no longer counts.
func (r *Restore) selectCommit(ctx context.Context, t targetState) (resumed bool, err error) {
	at, begunWhole := r.interrupted(t, true)
	begunWithout := false
	if !begunWhole {
		at, begunWithout = r.interrupted(t, false)
	}
	// Without an absolute --at, the same command would now select a later commit.
	resumed = (begunWhole || begunWithout) && (r.o.At.IsZero() || r.o.At.Relative)
	if resumed && !at.Equal(r.state.Time) {
		r.state, err = r.o.Archive.Salvage(ctx, at)
		if err != nil {
			return false, err
		}
	}
	if begunWithout && at.Equal(r.state.Time) && r.o.Transactions == "" {
		r.notWhole = "the restore was begun without a cut"
		return resumed, nil
	}
	r.state, r.notWhole, err = ApplyCut(ctx, r.o.Archive, r.state, r.o.Transactions)
	return resumed, err
}

// interrupted returns the time of an unfinished restore that this one may resume, with or without a cut.
func (r *Restore) interrupted(t targetState, atCut bool) (time.Time, bool) {
	if r.o.Transactions != "" && atCut != (r.o.Transactions == config.TransactionsWhole) {
		return time.Time{}, false
	}
	return t.unfinished(r.linkPrefixOf(atCut))
}

func (r *Restore) planTransactions(ctx context.Context, topics []string) {
	s, t := r.state, DescribeCut(r.state, topics, r.notWhole)
	r.Plan.Transactions = t
	switch {
	case t == nil:
		return
	case r.o.Transactions == config.TransactionsAll:
		t.HeldBy = ""
		t.Next = nil
		return
	case !s.IsCut():
		r.lackf("whole transactions; to accept partial ones, give --transactions all")
		return
	case t.Stale && r.o.Transactions == "":
		r.lackf("the cut is %s older than the commit of %s; to accept that, give --transactions whole, or for the newest records and offsets --transactions all",
			t.Age(), archive.TimeText(s.Selected().Time))
	}
	if s != s.Selected() {
		r.notef("the commit of %s has no cut, so the last one with a cut is restored", archive.TimeText(s.Selected().Time))
	}
	switch {
	case len(r.o.Skips) > 0:
		t.Deny("--skip can split the transactions at the ends of its period")
	case r.o.Rules != nil:
		t.Deny("--rules can drop records")
	case r.o.IncludeExpired && len(s.GapsOf(topics)) > 0:
		t.Deny("the records have a gap")
	case len(topics) < len(s.Topics) && len(r.o.Topics) > 0 || r.o.NoGroups || len(r.o.Groups) > 0:
		r.notef("transactions are whole only within the restored topics and groups")
	}
	r.planNewerThanCut(topics)
	if r.o.Transactions == "" {
		r.planEndedTopics(ctx, topics)
	} else if !t.Whole {
		r.lackf("some transactions may be partial, although --transactions whole is given")
	}
}

// acceptsOldCut reports whether records may be missing at the ends of partitions. Damage can cost earlier ones.
func (r *Restore) acceptsOldCut() bool {
	return r.o.Transactions == config.TransactionsWhole && len(r.state.Again) == 0
}

// planNewerThanCut names the topics and groups that only --transactions all would restore.
func (r *Restore) planNewerThanCut(topics []string) {
	newer := xslices.Filter(slices.Sorted(maps.Keys(r.state.Selected().Topics)), func(name string) bool {
		return len(r.state.Topics[name].Runs) == 0 && (len(r.o.Topics) == 0 || slices.ContainsFunc(r.o.Topics, func(pattern string) bool {
			found, _ := input.Matching(pattern, []string{name}) // selectTopics has checked it
			return len(found) > 0
		}))
	})
	if len(newer) > 0 {
		r.notef("topics that are newer than the cut are left out: %s", phrase.List(newer))
	}
	if groups := r.state.LeftOutGroups(slices.Concat(topics, newer)); len(groups) > 0 && !r.o.NoGroups {
		r.notef("groups whose first offsets are newer than the cut are left out: %s", phrase.List(groups))
	}
}

// planEndedTopics reports the left-out records that no later cut has, because this is their topic's last commit.
func (r *Restore) planEndedTopics(ctx context.Context, topics []string) {
	if r.o.At.IsZero() || r.Plan.Transactions.LeftOut == 0 {
		return
	}
	newest, err := r.o.Archive.Salvage(ctx, time.Time{})
	if err != nil {
		r.notef("it is not known whether a later cut has the left-out records: %v", err)
		return
	}
	at := r.state.Selected().Time
	for _, name := range topics {
		ends := slices.ContainsFunc(newest.Periods[name], func(p archive.Period) bool { return p.Ended && (p.Until.Equal(at) || p.Last.Equal(at)) })
		if n := r.state.LeftOut([]string{name}); ends && n > 0 {
			r.lackf("%s ends with this commit, and the cut leaves out %s of it; --transactions all adds them, and --transactions whole accepts that",
				name, phrase.GroupedCount(n, "record"))
		}
	}
}
