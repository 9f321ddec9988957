package checkpoint

import (
	"strings"
	"testing"
	"time"

	"lockstep/internal/model"
)

// newTruncationRig has a lane that has copied some of 2000 records, and a group at 1800 in leader epoch 0.
func newTruncationRig(t *testing.T, copied int64) logRig {
	t.Helper()
	r := newRig(t)
	r.set.MaxRewind = 10
	r.lanes[orders] = laneOf(mapOf(t, copied, copied, model.Span{N: copied}))
	l := withLogs(r)
	l.sides.ends[orders] = 2000
	l.commits(1800, 0)
	l.pass()
	l.wants("g", StateSynced, min(copied, 1800))
	return l
}

func (l logRig) commits(offset int64, epoch int32) {
	l.sides.putIn("src", "g", map[Key]Committed{orders: {Offset: offset, LeaderEpoch: epoch}})
}

// cut ends epoch 0 at 1500, with 700 new records after it.
func (l logRig) cut() { l.logs.epochs[keyEpoch{orders, 0}], l.sides.ends[orders] = 1500, 2200 }

// healed is the lane that had copied 2000 records: the first new one is at 2001.
func healed(t *testing.T) Lane {
	return laneOf(mapOf(t, 2200, 2701, model.Span{N: 1500}, model.Span{Src: 1500, Dst: 2001, N: 700})).with(func(l *Lane) { l.Opening = 2 })
}

//lockstep:race
func TestTruncation_GroupGoesToTheFirstNewRecord(t *testing.T) {
	t.Parallel()
	r := newTruncationRig(t, 2000)
	r.cut()
	r.passes()
	r.wants("g", StateSynced, 1800) // the lane has not noticed yet
	r.lanes[orders] = healed(t)
	for range 2 {
		r.passes()
		if s := r.wants("g", StateSynced, 2001); !strings.Contains(s.Detail+s.Rows[0].Detail, "truncated at offset 1500") || s.Rows[0].Source != 1800 {
			t.Errorf("%+v", s.Rows[0])
		}
		r.restart()
	}
	r.logs.leaderOff = true
	r.passes()
	r.wants("g", StatePending, 2001)
	r.logs.leaderOff = false
	r.commits(1800, 1)
	r.pass()
	r.wants("g", StateSynced, 2301)
}

func TestTruncation_GroupAheadOfTheLane(t *testing.T) {
	t.Parallel()
	r := newTruncationRig(t, 1500)
	r.cut()
	r.copied(orders, 700)
	r.pass()
	r.wants("g", StateSynced, 1500)
	if b := r.store.of["g"][orders]; b.Source != 1500 {
		t.Errorf("a failover would resume at %d", b.Source)
	}
}

// The lane has healed and the source died before the next pass: no epoch can be validated.
//
//lockstep:race
func TestTruncation_StoredOffsetWithoutTheSource(t *testing.T) {
	t.Parallel()
	for stored, want := range map[int64]int64{1800: 2001, 1501: 2001, 1400: 1400} {
		if r := (situation{source: at(stored), target: at(stored), base: base(stored, stored), lane: healed(t)}).row(t); r.Translated != want {
			t.Errorf("stored offset %d resumes at %d, want %d", stored, r.Translated, want)
		}
	}
}

// Some clients commit a leader epoch that they never update.
func TestTruncation_StaleEpochIsNoTruncation(t *testing.T) {
	t.Parallel()
	r := newTruncationRig(t, 2000)
	r.logs.epochs[keyEpoch{orders, 0}] = 100
	r.commits(1900, 0)
	r.pass()
	r.wants("g", StateSynced, 1900)

	clear(r.store.of) // without what was stored, it shows only when the group keeps advancing
	clear(r.sides.dst)
	r.restart()
	r.pass()
	r.commits(1910, 0)
	r.pass()
	r.wants("g", StateSynced, 100)
	r.commits(1920, 0)
	r.after(staleEpochAfter + time.Second)
	r.wants("g", StateSynced, 1920)
}

func TestTruncation_ReturnToATruncatedOffsetIsANewCommit(t *testing.T) {
	t.Parallel()
	reopened := func(copied int64) Lane {
		m := mapOf(t, 1500+copied, 2001+copied, model.Span{N: 1500}, model.Span{Src: 1500, Dst: 2001, N: copied})
		return laneOf(m).with(func(l *Lane) { l.Opening = 2 })
	}
	base := &Base{Source: 1800, Next: 2001, At: start, Opening: 2}
	if r := planOne(reopened(0), start, group(1900), new(group(2001)), base); r.Save {
		base = &r.Base
	}
	if r := planOne(reopened(700), start, group(1800), new(group(2001)), base); r.Translated != 2301 {
		t.Errorf("source offset 1800 translates to %d, want 2301: %s", r.Translated, r.Detail)
	}
}
