package checkpoint

import (
	"fmt"
	"testing"
	"time"
)

const day = 24 * time.Hour

// newExpiryRig has ten idle groups that were there before the first pass.
func newExpiryRig(t *testing.T) logRig {
	t.Helper()
	r := withLogs(newRig(t))
	for i := range 10 {
		r.sides.put("src", fmt.Sprint("g", i), 50_010)
	}
	r.pass()
	return r
}

//lockstep:race
func TestExpiry_WhatIsSuspect(t *testing.T) {
	t.Parallel()
	commit := func(r logRig) {
		for name := range r.sides.src {
			r.sides.put("src", name, 50_020)
		}
	}
	member := func(r logRig) { r.sides.become("src", "g0", "Stable") }
	for name, c := range map[string]struct {
		before        func(logRig)
		after         time.Duration
		gone, suspect int
	}{
		"one, unused for a week":           {before: commit, after: 7 * day, gone: 1},
		"all, unused for a week":           {before: commit, after: 7 * day, gone: 10},
		"one, used six days ago":           {before: commit, after: 6 * day, gone: 1, suspect: 1},
		"one of unknown age":               {after: day, gone: 1},
		"one of unknown age, at once":      {gone: 1, suspect: 1},
		"one that had read young records":  {before: func(r logRig) { r.logs.young = map[Key]int64{orders: 50_000} }, after: day, gone: 1, suspect: 1},
		"one that had not read them":       {before: func(r logRig) { r.logs.young = map[Key]int64{orders: 50_010} }, after: day, gone: 1},
		"many of unknown age":              {after: day, gone: 3, suspect: 3},
		"all of unknown age":               {after: day, gone: 10, suspect: 10},
		"one with members and no commits":  {before: member, after: 30 * day, gone: 1, suspect: 1},
		"unknown age beside an active one": {before: member, after: day, gone: 2, suspect: 2},
	} {
		r := newExpiryRig(t)
		if c.before != nil {
			c.before(r)
		}
		r.pass()
		r.after(c.after)
		for i := range c.gone {
			delete(r.sides.src, fmt.Sprint("g", i))
		}
		for range 2 {
			suspect, all := 0, r.passes().Summaries(nil)
			for _, s := range all {
				if s.State == StateSuspectSource {
					suspect++
				}
			}
			if suspect != c.suspect || len(all) != 10-c.gone+c.suspect {
				t.Errorf("%s: %d of %d groups are suspect, want %d", name, suspect, len(all), c.suspect)
			}
			r.restart()
		}
	}
}

//lockstep:race
func TestExpiry_DeletedOneByOne(t *testing.T) {
	t.Parallel()
	r := newExpiryRig(t)
	r.after(day)
	for i := range 4 {
		delete(r.sides.src, fmt.Sprint("g", i))
		r.pass()
	}
	r.wants("g2", StateSuspectSource, 50_000)
	r.wants("g3", StateSuspectSource, 50_000)
}

//lockstep:race
func TestExpiry_TopicThatAnActiveGroupLeft(t *testing.T) {
	t.Parallel()
	r := newExpiryRig(t)
	other := Key{"other", 0}
	r.lanes[other] = fullLane(t, "other", 10)
	r.sides.putIn("src", "g0", map[Key]Committed{orders: {Offset: 50_010, LeaderEpoch: -1}, other: {Offset: 5, LeaderEpoch: -1}})
	r.sides.become("src", "g0", "Stable")
	r.pass()
	r.after(7 * day)
	delete(r.sides.src["g0"].Offsets, other)
	r.pass()
	if s := r.wants("g0", StateSynced, 50_000); len(s.Rows) != 1 {
		t.Errorf("%+v", s.Rows)
	}
}

// The target still has the old offset when the group commits again, far before it. Later the stored offset is removed.
//
//lockstep:race
func TestExpiry_GroupComesBack(t *testing.T) {
	t.Parallel()
	r := newExpiryRig(t)
	r.after(8 * day)
	delete(r.sides.src, "g0")
	delete(r.sides.src, "g1")
	r.pass()
	r.restart()
	r.sides.put("src", "g0", 10)
	r.pass()
	r.wants("g0", StateSynced, 0)
	r.after(9 * day)
	if _, kept := r.store.of["g1"]; kept || !r.store.of["g0"][orders].Expired.IsZero() {
		t.Errorf("stored are %+v and %+v", r.store.of["g0"], r.store.of["g1"])
	}
}

func TestExpiry_IsStored(t *testing.T) {
	t.Parallel()
	b := *base(5, 5)
	if got := partOf(0, b).base(); !got.Expired.IsZero() {
		t.Errorf("a record without the field expired at %s", got.Expired)
	}
	b.Expired = start
	if got := partOf(0, b).base(); !got.Expired.Equal(start) {
		t.Errorf("expired at %s, want %s", got.Expired, start)
	}
}
