package archive

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"lockstep/internal/base/parallel"
	"lockstep/internal/base/phrase"
)

const (
	// statesPerKeepFor is how many states are stored within keep_for at least. Expiry advances from one to another.
	statesPerKeepFor = 16
	deletesPerBatch  = 64
	// expiryRetry is the pause after a failed plan or deletion, and how long a transient failure of a copy is not reported.
	expiryRetry = 5 * time.Minute
)

// expiry is what a writer has decided to copy and delete. It is planned again after each stored state.
type expiry struct {
	planned int64  // State.lastState at that time
	window  Window // for the next commit
	aging   *State // the runs that need its commits are copied; nil if there are none
	deleted int64  // the objects before this Window.After are gone
	err     error  // of the plan or of a deletion
	triedAt time.Time
}

// needs reports whether a restore of a run reads a commit up to that of an earlier state.
func (r *Run) needs(id RunID, earlier *State) bool {
	return r.reads(earlier.LastRun, cmp.Or(earlier.Runs[id], &Run{}).Next)
}

// reads is needs for a commit with that highest ID, in which the run ended at next.
func (r *Run) reads(lastRun RunID, next int64) bool {
	first := r.Start
	if c := r.Copies.Done; first < c.Until {
		if first = c.Until; c.ID <= lastRun {
			return true
		}
	}
	return first < next
}

// needs reports whether a restore of this or any later state reads a commit up to that of an earlier state.
func (s *State) needs(earlier *State) bool {
	for id, r := range s.Runs {
		if open := r.Copies.Open.ID; s.withStartOfCut(id).needs(id, earlier) || open != 0 && open <= earlier.LastRun {
			return true
		}
	}
	return false
}

// expire plans expiry if a state was stored, and deletes what the newest commit has declared expired. more says that the next
// commit should follow at once.
func (w *Writer) expire(ctx context.Context) (more bool) {
	e, s := &w.expiry, w.state
	if e.planned != s.lastState || e.err != nil && s.Time.Sub(e.triedAt).Abs() >= expiryRetry {
		*e = expiry{planned: s.lastState, deleted: e.deleted, triedAt: s.Time}
		if s.KeepFor > 0 {
			e.window, e.aging, e.err = w.archive.planExpiry(ctx, s)
			more = e.window.After > s.Kept.After || e.aging != nil
		}
	}
	if e.err != nil || s.KeepFor == 0 || e.deleted == s.Kept.After {
		return more
	}
	var done bool
	done, e.err = w.archive.deleteExpired(ctx, s.Kept, min(s.Every, longestRead)/2)
	if done {
		e.deleted = s.Kept.After
	}
	return more || !done && e.err == nil
}

// planExpiry returns the window that keeps every time within keep_for restorable, and the state after half of keep_for if runs need
// its commits. It counts from the newest complete commit, so an archive that falls behind keeps its complete times.
func (a *Archive) planExpiry(ctx context.Context, s *State) (_ Window, aging *State, _ error) {
	if s.settledTime().IsZero() {
		return s.Kept, nil, nil
	}
	states, _, err := a.outline(ctx)
	if err != nil {
		return s.Kept, nil, err
	}
	return s.planAmong(ctx, s.Kept.states(states), a.storedState)
}

// planAmong is planExpiry for the states with which a window can begin, from that of the present one on.
func (s *State) planAmong(ctx context.Context, states []int64, load stateLoader) (_ Window, aging *State, err error) {
	// upTo returns the states before the first that meets a condition, and the last of them. That is nil for the window's oldest.
	upTo := func(states []int64, ends func(*State) bool) ([]int64, *State, error) {
		before, err := searchStates(ctx, states, load, func(earlier *State) bool { return earlier.Number >= s.Number || ends(earlier) })
		if err != nil || len(before) == 1 {
			return states[:1], nil, err
		}
		last, err := load(ctx, before[len(before)-1])
		if err != nil {
			return states[:1], nil, err
		}
		return before, last, nil
	}
	within := func(age time.Duration) func(*State) bool {
		return func(earlier *State) bool { return s.age(earlier) < age }
	}
	if states, aging, err = upTo(states, within(s.KeepFor/2)); aging == nil {
		return s.Kept, nil, err
	}
	if !s.needs(aging) {
		aging = nil
	}
	states, first, err := upTo(states, within(s.KeepFor))
	if first == nil {
		return s.Kept, aging, err
	}
	_, oldest, err := upTo(states, func(earlier *State) bool { return first.needs(earlier) || s.needs(earlier) })
	// The window begins at a time that users can name, so it waits for a state that is rightly dated.
	if oldest == nil || first.Time.After(s.Time) || first.Time.Before(oldest.Time) || first.Time.Before(s.Kept.From) && s.Kept.From.Before(s.Time) {
		return s.Kept, aging, err
	}
	return Window{From: first.Time, After: oldest.Number, Bytes: oldest.Bytes}, aging, nil
}

// deleteExpired deletes for about a time, and at least one batch. Commits go first and oldest first, so a commit that exists has
// its packs, and later commits exist too.
func (a *Archive) deleteExpired(ctx context.Context, w Window, limit time.Duration) (done bool, _ error) {
	var names []string
	var began time.Time
	remove := func() error {
		began = cmp.Or(began, time.Now())
		err := a.deleteObjects(ctx, names)
		names = names[:0]
		return err
	}
	for _, folder := range []string{commitFolder, patchFolder, packFolder, stateFolder} {
		for o, err := range a.bucket.List(ctx, folder, "") {
			if _, ours := numberOf(folder, o.Key); err != nil {
				return false, err
			} else if !ours {
				continue
			}
			if !w.expired(o.Key) {
				break
			}
			if names = append(names, o.Key); len(names) == deletesPerBatch {
				if err := remove(); err != nil || time.Since(began) > limit {
					return false, err
				}
			}
		}
		if err := remove(); err != nil {
			return false, err
		}
	}
	return true, nil
}

func (a *Archive) deleteObjects(ctx context.Context, names []string) error {
	errs := make([]error, len(names))
	parallel.For(len(names), blocksAtOnce, func(i int) { errs[i] = a.bucket.Delete(ctx, names[i]) })
	return cmp.Or(errs...)
}

// expiryError says why expiry does not advance, or is empty.
func (w *Writer) expiryError() string {
	if w.expiry.err != nil {
		return w.expiry.err.Error()
	}
	if s := w.state; s != nil && s.KeepFor > 0 && !w.backlog && s.expiryTime().Sub(s.settledTime()) > s.Tolerance() && len(s.Problems()) > 0 {
		return "expiry waits for a complete commit: " + phrase.ListUpTo(1, s.Problems())
	}
	errs := w.source.copyErrs
	maps.DeleteFunc(errs, func(id RunID, _ copyFailure) bool {
		s, aging := w.state, w.expiry.aging
		return s == nil || s.Runs[id] == nil || s.Again[id] == "" && (aging == nil || !s.Runs[id].needs(id, aging))
	})
	for _, id := range slices.Sorted(maps.Keys(errs)) {
		if err := errs[id].err; err != nil {
			return fmt.Sprintf("old records cannot be archived again: %v", err)
		}
	}
	return ""
}
