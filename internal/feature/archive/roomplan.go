package archive

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"lockstep/internal/base/bucket"
)

// roomPlan is what expiry can do for a full store. An archive that had no keep_for has few states, and gets no more while it is full.
// So this window can begin after any commit.
type roomPlan struct {
	after   int64    // the commit for which it was made
	patches []string // that the store had then
	window  Window
	oldest  *State // of window.After; nil if the window frees nothing
	advice  string // for when that is not enough
}

// planRoom plans once for each commit or patch, since it reads many commits.
func (w *Writer) planRoom(ctx context.Context) error {
	s := w.state
	patches, err := w.archive.listPatches(ctx)
	if was := w.room.plan; err != nil || was != nil && was.after == s.Number && slices.Equal(was.patches, patches) && s.loss == nil {
		return err
	}
	plan := &roomPlan{after: s.Number, patches: patches, advice: "add room; no keep_for frees any, and waiting does not help, since it counts back from the last complete commit"}
	plan.window, plan.oldest, err = w.archive.windowFor(ctx, *s, patches, w.source.keepFor)
	if err != nil {
		return err
	}
	if plan.oldest == nil {
		least := w.cfg.MinKeepFor()
		lowest, oldest, err := w.archive.windowFor(ctx, *s, patches, least)
		if err != nil {
			return err
		}
		if oldest != nil {
			plan.advice = fmt.Sprintf("add room, or set a shorter keep_for; the shortest, %s, frees about %s", least, mebibytes(lowest.Bytes-s.Kept.Bytes))
		}
	}
	w.room.plan = plan
	return nil
}

// windowFor returns the latest window for a keep_for, and the state with which it begins. That is nil unless the window frees more
// than it takes to record it.
func (a *Archive) windowFor(ctx context.Context, s State, patches []string, keepFor time.Duration) (Window, *State, error) {
	if keepFor == 0 || s.settledTime().IsZero() || s.loss != nil {
		return s.Kept, nil, nil
	}
	s.KeepFor = keepFor
	states, _, err := a.outline(ctx)
	if err != nil {
		return s.Kept, nil, err
	}
	states = append(s.Kept.states(states), s.Number)
	load := func(ctx context.Context, number int64) (*State, error) {
		return a.storableState(ctx, states, patches, number)
	}
	var numbers []int64
	for n := s.Kept.After; n < s.Number; n++ {
		numbers = append(numbers, n)
	}
	window, _, err := s.planAmong(ctx, numbers, load)
	if err != nil || window.After <= s.Kept.After {
		return s.Kept, nil, err
	}
	oldest, err := load(ctx, window.After)
	if err != nil {
		return s.Kept, nil, err
	}
	_, as, err := encode(a.key, oldest)
	if err != nil || window.Bytes-s.Kept.Bytes <= 2*as.size {
		return s.Kept, nil, err
	}
	return window, oldest, nil
}

// storableState returns the state after a commit, or else the stored state before it. No state may divide a segment with patches,
// which expire by one number, or be stored without a commit, or under other keys than its commit.
func (a *Archive) storableState(ctx context.Context, states []int64, patches []string, number int64) (*State, error) {
	next, _ := slices.BinarySearch(states, number+1)
	stored := states[next-1]
	s, err := a.storedState(ctx, stored)
	if err != nil || len(patchesOf(patches, stored, states[next])) > 0 {
		return s, err
	}
	if err := a.advance(ctx, s, stored, number, time.Time{}); err != nil {
		return nil, err
	}
	if s.loss != nil || !slices.Equal(s.Keys, a.key.names) {
		return a.storedState(ctx, stored)
	}
	return s, nil
}

// ensureState stores a state unless the store has a usable one of its number.
func (a *Archive) ensureState(ctx context.Context, s *State) error {
	_, err := a.storedState(ctx, s.Number)
	if errors.Is(err, errMissing) {
		err = a.storeState(ctx, s)
	}
	if errors.Is(err, bucket.ErrExists) { // another writer has the same plan
		_, err = a.storedState(ctx, s.Number)
	}
	return err
}
