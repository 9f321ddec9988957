package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"lockstep/internal/model"
)

// Window is the part of an archive that has not expired. It is zero until something has.
type Window struct {
	From  time.Time `json:"from"`  // the earliest time that can be restored
	After int64     `json:"after"` // a stored state; the commits up to it are deleted, and so are the states before it
	Bytes int64     `json:"bytes"` // State.Bytes of that state
}

// states returns those of an outline that the window keeps.
func (w Window) states(all []int64) []int64 {
	i, _ := slices.BinarySearch(all, w.After+1)
	return slices.Concat([]int64{w.After}, all[i:])
}

// expired reports whether expiry deletes an object.
func (w Window) expired(object string) bool {
	for folder, last := range map[string]int64{commitFolder: w.After, packFolder: w.After, patchFolder: w.After, stateFolder: w.After - 1} {
		if n, ok := numberOf(folder, object); ok {
			return n <= last
		}
	}
	return false
}

func (a *Archive) currentWindow(ctx context.Context) (Window, error) {
	t, err := a.timeline(ctx)
	if errors.Is(err, ErrEmpty) { // only packs are left
		err = nil
	}
	return t.head.Kept, err
}

// inferWindow returns the window of the newest commit. If that commit is unusable it may have advanced the window, which then
// begins at the oldest state.
func (a *Archive) inferWindow(ctx context.Context, t timeline) (Window, error) {
	h := t.head
	if h.Number == t.newest || h.KeepFor == 0 || len(t.all) < 2 || t.all[1] <= h.Kept.After || t.all[1] >= h.Number {
		return h.Kept, nil
	}
	if _, err := a.commit(ctx, t.all[1]); !errors.Is(err, errMissing) {
		return h.Kept, nil
	}
	oldest, err := a.storedState(ctx, t.all[1])
	if Unusable(err) {
		return h.Kept, nil
	} else if err != nil {
		return h.Kept, err
	}
	from := h.Time.Add(-h.KeepFor)
	if oldest.Time.After(from) { // too young to have ended an expiry
		return h.Kept, nil
	}
	return Window{From: from, After: oldest.Number, Bytes: oldest.Bytes}, nil
}

// expiredAt returns the state of a time before the window, if the store still has its commits: a versioned bucket can undo an expiry.
func (a *Archive) expiredAt(ctx context.Context, t timeline, at time.Time) (*State, error) {
	states := t.all
	if _, err := a.commit(ctx, 1); Unusable(err) && len(states) > 1 {
		states = states[1:]
	}
	s, err := a.stateAt(ctx, t, states, at)
	if err == nil && s.Number > 0 && s.loss == nil && !s.Time.After(at) {
		if _, err = a.commit(ctx, s.Kept.After+1); err == nil {
			return s, nil
		}
	}
	if err != nil && !Unusable(err) {
		return nil, err
	}
	return nil, model.Refused(fmt.Errorf("%s has expired; the earliest time that can be restored is %s", TimeText(at), TimeText(t.head.Kept.From)))
}

// ExpiresAt returns the time from which a running writer may delete objects that the state needs, or zero.
func (s *State) ExpiresAt() time.Time {
	if s.newestKeepFor == 0 {
		return time.Time{}
	}
	return s.Time.Add(s.newestKeepFor)
}

// StoredBytes is the size of the commits and packs that have not expired.
func (s *State) StoredBytes() int64 { return s.Bytes - s.Kept.Bytes }

// RestorableFrom returns the earliest time to which a topic can be restored, or the zero time.
func (s *State) RestorableFrom() (from time.Time) {
	for _, periods := range s.Periods {
		for _, p := range periods {
			if !p.From.IsZero() && (from.IsZero() || p.From.Before(from)) {
				from = p.From
			}
		}
	}
	return from
}

// narrowTo gives the state the window of a later commit.
func (s *State) narrowTo(w Window) {
	if w.After > s.Kept.After {
		s.Kept = w
		s.forgetExpired()
	}
}

// forgetExpired removes the periods and gaps of which the window has nothing.
func (s *State) forgetExpired() {
	for name, periods := range s.Periods {
		periods = slices.DeleteFunc(periods, func(p Period) bool { return p.Ended && cmp.Or(p.Last, p.Until).Before(s.Kept.From) })
		for i, p := range periods {
			if p.Until.Before(s.Kept.From) {
				periods[i].From, periods[i].Until = time.Time{}, time.Time{}
			} else if p.From.Before(s.Kept.From) {
				periods[i].From = s.Kept.From
			}
		}
		s.Periods[name] = periods
		if len(periods) == 0 {
			delete(s.Periods, name)
		}
	}
	for len(s.KeyPeriods) > 1 && s.KeyPeriods[1].Commit <= s.Kept.After+1 {
		s.KeyPeriods = s.KeyPeriods[1:]
	}
	s.Gaps = slices.DeleteFunc(s.Gaps, func(g Gap) bool {
		run := s.Runs[g.Run]
		return g.At.Before(s.Kept.From) && (run == nil || g.To <= run.Start)
	})
}

// limitToWindow changes a state for readers: its runs then begin at the first offset that the store still has.
func (a *Archive) limitToWindow(ctx context.Context, s *State) (err error) {
	if s.Kept.After == 0 {
		return nil
	}
	s.oldest, err = a.storedState(ctx, s.Kept.After)
	if Unusable(err) {
		s.oldest = nil
		for _, run := range s.Runs {
			run.From = run.Start // the window has everything from there
		}
		return nil
	} else if err != nil {
		return err
	}
	for name, t := range s.Topics {
		for _, id := range t.Runs {
			if run, old, p := s.Runs[id], s.oldest.Runs[id], s.period(name); old != nil {
				s.useCopy(id, run.Copies.Done)
				p.Records += run.Copies.Done.Records - old.Records
				p.Bytes += run.Copies.Done.Bytes - old.Bytes
			}
		}
	}
	return nil
}

// useCopy sets the copy from which a run is read, unless it has expired. The run began before the window.
func (s *State) useCopy(id RunID, c Copy) {
	run := s.Runs[id]
	run.From, run.Copies.Done = s.oldest.Runs[id].Next, (Copy{})
	if c.ID > s.oldest.LastRun {
		run.From, run.Copies.Done = min(run.From, c.Start), c
	}
}

// History changes a state so that readers get every record that the archive still has, also those that compaction had removed
// before a later copy was made. Call it before NewReader. After an error that is Unusable, they still get what a restore would.
func (a *Archive) History(ctx context.Context, s *State) error {
	if slices.ContainsFunc(slices.Collect(maps.Values(s.Runs)), func(r *Run) bool { return r.Copies.Done.ID != 0 }) {
		if t, err := a.timeline(ctx); err != nil || t.keysChanged(s) { // the key may open only the copies
			for _, run := range s.Runs {
				run.From = max(run.From, run.Copies.Done.Start)
			}
			return cmp.Or(err, t.before)
		}
	}
	if s.Kept.After == 0 {
		for _, run := range s.Runs {
			run.Copies.Done = Copy{}
		}
		return nil
	}
	first, err := a.replayIntact(ctx, s.Kept.From)
	if err == nil && s.oldest == nil {
		_, err = a.storedState(ctx, s.Kept.After)
		err = cmp.Or(err, inObject(objectName(stateFolder, s.Kept.After), errMissing))
	}
	if err != nil {
		return err
	}
	for id, run := range s.Runs {
		if old, then := s.oldest.Runs[id], first.Runs[id]; old == nil || then == nil {
			run.Copies.Done = Copy{}
		} else {
			c := then.Copies.Done
			c.Until = min(c.Until, old.Next)
			s.useCopy(id, c)
		}
	}
	return nil
}
