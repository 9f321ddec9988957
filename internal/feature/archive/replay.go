package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"lockstep/internal/model"
)

// At returns the state after the last commit that is not later than a time, for readers. The zero time means the newest commit.
// It fails if the state needs a commit that is unusable.
func (a *Archive) At(ctx context.Context, at time.Time) (*State, error) {
	s, err := a.replayIntact(ctx, at)
	if err != nil {
		return nil, err
	}
	return s, a.limitToWindow(ctx, s)
}

// Salvage is At that does without unusable commits. The caller reports State.Loss.
func (a *Archive) Salvage(ctx context.Context, at time.Time) (*State, error) {
	s, err := a.replay(ctx, at)
	if err != nil {
		return nil, err
	}
	return s, a.limitToWindow(ctx, s)
}

func (a *Archive) replayIntact(ctx context.Context, at time.Time) (*State, error) {
	s, err := a.replay(ctx, at)
	if err != nil {
		return nil, err
	}
	return s, s.Loss()
}

// replay is Salvage with the runs as the writer left them.
func (a *Archive) replay(ctx context.Context, at time.Time) (*State, error) {
	t, err := a.timeline(ctx)
	if err != nil {
		return nil, err
	}
	w := t.head.Kept
	if !at.IsZero() && at.Before(w.From) {
		return a.expiredAt(ctx, t, at)
	}
	s, err := a.stateAt(ctx, t, t.states(), at)
	switch {
	case err != nil:
		return nil, err
	case s.Number == 0 && s.loss != nil:
		return nil, s.Loss()
	case s.Number == 0:
		first, err := a.commit(ctx, 1)
		if err != nil {
			return nil, err
		}
		return nil, model.Refused(fmt.Errorf("the archive begins at %s, after %s", TimeText(first.Time), TimeText(at)))
	}
	s.narrowTo(w)
	s.newestKeepFor = t.head.KeepFor
	return s, nil
}

// stateAt returns the state of a time. Where the writer's clock was set back, each stretch of commits between two such steps is
// searched separately.
func (a *Archive) stateAt(ctx context.Context, t timeline, states []int64, at time.Time) (*State, error) {
	if at.IsZero() {
		return a.stateIn(ctx, t, states, 0, t.newest, at)
	}
	var best *State
	last := t.newest
	for _, step := range slices.Backward(slices.Concat([]ClockStep{{}}, t.head.SetBack)) {
		if !step.To.After(at) && last >= states[0] {
			s, err := a.stateIn(ctx, t, states, step.Commit, last, at)
			if err != nil {
				return nil, err
			}
			best = closer(at, s, best)
		}
		last = step.Commit - 1
		if best != nil && step.From.Before(at) {
			break
		}
	}
	return cmp.Or(best, emptyState()), nil
}

// stateIn returns the state of a time among the commits from first to last.
func (a *Archive) stateIn(ctx context.Context, t timeline, states []int64, first, last int64, at time.Time) (_ *State, err error) {
	if !at.IsZero() {
		states, err = searchStates(ctx, states, a.storedState, func(s *State) bool {
			later := s.Number > last || s.Number >= first && s.Time.After(at)
			if later { // the commit after it shows whether its time is in order
				last = min(last, s.Number+1)
			}
			return later
		})
		if err != nil {
			return nil, err
		}
	}
	s, after, err := a.lastUsable(ctx, t, states)
	if err == nil && after < first {
		after, err = first, a.advance(ctx, s, after, first, time.Time{})
	}
	if err == nil {
		err = a.advance(ctx, s, after, last, at)
	}
	if err == nil && t.after != nil && s.Number == t.newest && (at.IsZero() || at.After(s.Time)) {
		s.lose(t.after)
		s.loss.otherKeys += strayObjects
	}
	return s, err
}

// lastUsable returns the last of states that is usable, and its number. Without one it returns an empty state for the first.
func (a *Archive) lastUsable(ctx context.Context, t timeline, states []int64) (s *State, number int64, err error) {
	for _, number = range slices.Backward(states) {
		if s, err = a.storedState(ctx, number); !Unusable(err) {
			return s, number, err
		}
	}
	s = emptyState()
	if number != t.passedOver() {
		s.lose(err)
		return s, number, nil
	}
	s.lose(t.before)
	s.loss.otherKeys = t.closed - t.head.Kept.After
	return s, number, nil
}

// mostMissing commits in a row, with their states, mean that a stray name pretends to be the newest commit.
const mostMissing = 10 * commitsPerState

// advance applies the commits after one number up to another, and unless it is zero up to a time. A commit that is unusable, or
// whose time is out of order, belongs to that time if a later one does.
func (a *Archive) advance(ctx context.Context, s *State, after, last int64, until time.Time) error {
	type entry struct {
		c   *commit
		err error
	}
	var held []entry
	later, missing := 0, 0
	for c, err := range a.commits(ctx, after, last) {
		if !until.IsZero() && s.Time.Equal(until) || later == 2 || len(held) > commitsPerState {
			break
		}
		missing++
		if !errors.Is(err, errMissing) {
			missing = 0
		}
		if err != nil && !Unusable(err) || missing > mostMissing {
			return err
		}
		held = append(held, entry{c, err})
		if !until.IsZero() && (err != nil || c.Time.Before(s.Time) || c.Time.After(until)) {
			if err == nil && c.Time.After(until) {
				later++
			}
			continue
		}
		for _, e := range held {
			if e.err != nil {
				s.lose(e.err)
			} else if err := s.salvage(e.c); err != nil {
				return inObject(e.c.object, err)
			}
		}
		held, later = held[:0], 0
	}
	if len(held) > 0 && held[0].err != nil {
		s.lose(held[0].err)
	}
	return nil
}

// applyNext applies the next commit. After an error that is not about reading it, the state must not be used.
func (a *Archive) applyNext(ctx context.Context, s *State) error {
	c, err := a.commit(ctx, s.Number+1)
	if err != nil {
		return err
	}
	return inObject(c.object, s.apply(c))
}
