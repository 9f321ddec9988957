package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sort"
)

// timeline is what the listing and the newest commits say of an archive.
type timeline struct {
	head   Head    // of the newest commit or state that is usable; zero if none is
	all    []int64 // the stored states, after 0 for the empty one
	newest int64   // the last commit that the key may open

	// The commits up to closed are under another key, as before says. So are those after newest, unless after is nil.
	closed        int64
	before, after error
}

// states returns the stored states that can be used, after the number at which the commits begin.
func (t timeline) states() []int64 {
	return Window{After: max(t.head.Kept.After, t.passedOver())}.states(t.all)
}

// passedOver returns up to where readers do not even try the commits. A few are treated like any other unusable object.
func (t timeline) passedOver() int64 {
	if t.closed-t.head.Kept.After <= strayObjects {
		return 0
	}
	return t.closed
}

// timeline fails with ErrKey if the key opens nothing.
func (a *Archive) timeline(ctx context.Context) (t timeline, err error) {
	t.all, t.newest, err = a.outline(ctx)
	if err != nil {
		return t, err
	}
	t.head, err = a.newestHead(ctx, t.all[len(t.all)-1], t.newest)
	if errors.Is(err, ErrKey) {
		t.after = err
		t.newest, err = a.lastOpened(ctx, t.all, t.newest)
		if err != nil || t.newest == 0 {
			return t, cmp.Or(err, opensNothing(t.after))
		}
		t.all = slices.DeleteFunc(t.all, func(n int64) bool { return n > t.newest })
		t.head, err = a.newestHead(ctx, t.all[len(t.all)-1], t.newest)
	}
	if err != nil {
		return t, err
	}
	if t.head.Archive != "" {
		a.id.Store(new(t.head.Archive))
	}
	t.head.Kept, err = a.inferWindow(ctx, t)
	if err != nil {
		return t, err
	}
	t.closed, t.before, err = a.lastClosed(ctx, t.head.Kept.After, t.newest)
	return t, err
}

// outline returns the numbers of the stored states, after 0 for the empty one, and that of the newest commit.
func (a *Archive) outline(ctx context.Context) (states []int64, newest int64, err error) {
	if states, err = a.numbers(ctx, stateFolder, 0); err != nil {
		return nil, 0, err
	}
	states = slices.Insert(states, 0, 0)
	newest = states[len(states)-1]
	later, err := a.numbers(ctx, commitFolder, newest)
	if newest = slices.Max(append(later, newest)); err == nil && newest == 0 {
		err = fmt.Errorf("%w at %s", ErrEmpty, a.bucket)
	}
	return states, newest, err
}

// headVoters is how many of the newest commits decide, with the newest state, which archive a place holds.
const headVoters = 5

// newestHead returns the newest head of the archive to which most of the newest documents belong. If none is usable, it fails only
// for a wrong key: a reader of the documents reports other damage.
func (a *Archive) newestHead(ctx context.Context, state, newest int64) (Head, error) {
	var heads []Head
	var wrongKey error
	add := func(h func() Head, err error) error {
		switch {
		case err == nil || errors.Is(err, errForeign):
			heads = append(heads, h())
		case errors.Is(err, ErrKey):
			wrongKey = err
		case !Unusable(err):
			return err
		}
		return nil
	}
	for c, err := range a.commits(ctx, max(newest-headVoters, 0), newest) {
		if err := add(func() Head { return c.Head }, err); err != nil {
			return Head{}, err
		}
	}
	if state > 0 && (len(heads) < headVoters || heads[0].Archive != heads[headVoters-1].Archive) {
		s, err := a.storedState(ctx, state)
		if err := add(func() Head { return s.Head }, err); err != nil {
			return Head{}, err
		}
	}
	if len(heads) == 0 {
		return Head{}, wrongKey
	}
	votes := make(map[string]int)
	for _, h := range heads {
		votes[h.Archive]++
	}
	return slices.MaxFunc(heads, func(x, y Head) int {
		return cmp.Or(cmp.Compare(votes[x.Archive], votes[y.Archive]), cmp.Compare(x.Number, y.Number))
	}), nil
}

// lastOpened returns the last commit that a retired key opens, or 0. It tries only a few, so that a wrong key fails quickly.
func (a *Archive) lastOpened(ctx context.Context, states []int64, newest int64) (int64, error) {
	const tries = 16
	closed := func(number int) (bool, error) {
		_, err := a.commit(ctx, int64(number))
		if Unusable(err) {
			return true, nil
		}
		return false, err
	}
	for i := len(states) - 1; ; i = max(i-1-len(states)/tries, 0) {
		isClosed, err := closed(int(states[i] + 1))
		if err == nil && !isClosed {
			first, err := search(int(states[i]+2), int(newest+1), closed)
			return int64(first - 1), err
		}
		if err != nil || i == 0 {
			return 0, err
		}
	}
}

// strayObjects is how many objects in a row can be under another key by accident. More show that the keys were changed.
const strayObjects = 2

// lastClosed returns the end of the oldest commits that the key does not open, and the error of the first. It is 0 if there are none.
func (a *Archive) lastClosed(ctx context.Context, after, newest int64) (last int64, why, _ error) {
	if _, why = a.commit(ctx, after+1); !errors.Is(why, ErrKey) {
		return 0, nil, nil // a reader of the commit gets its error again
	}
	first, err := search(int(after+2), int(newest+1), func(number int) (bool, error) {
		for _, err := range a.commits(ctx, max(after, int64(number-1-strayObjects)), int64(number)) {
			if err != nil && !Unusable(err) {
				return false, err
			} else if !errors.Is(err, ErrKey) {
				return true, nil
			}
		}
		return false, nil
	})
	return int64(first - 1), why, err
}

// stateLoader returns the state of a number.
type stateLoader func(ctx context.Context, number int64) (*State, error)

// searchStates returns the states before the first usable one that meets a condition. The last of them is usable, or is the first.
func searchStates(ctx context.Context, states []int64, load stateLoader, meets func(*State) bool) ([]int64, error) {
	end := len(states) // the states from here on meet it, or are unusable
	n, err := search(1, len(states), func(from int) (bool, error) {
		for _, number := range states[from:end] {
			s, err := load(ctx, number)
			if Unusable(err) {
				continue
			}
			if err != nil || !meets(s) {
				return false, err
			}
			break
		}
		end = from
		return true, nil
	})
	return states[:n], err
}

// search is sort.Search in [from, to), for a condition that can fail.
func search(from, to int, holds func(int) (bool, error)) (int, error) {
	var failed error
	i := sort.Search(to-from, func(i int) (ok bool) {
		if failed == nil {
			ok, failed = holds(from + i)
		}
		return ok
	})
	return from + i, failed
}
