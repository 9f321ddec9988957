package replicator

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"pgregory.net/rapid"

	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/internal/statelog"
	"lockstep/offsetsync"
)

func (p *lagPoints) behind(next int64, now time.Time) time.Duration {
	age, _ := p.age(next, now)
	return age
}

//lockstep:race
func TestLagPoints_OldestUnreadRecord(t *testing.T) {
	t.Parallel()
	var p lagPoints
	t0 := time.Unix(1000, 0)
	for i := range 500 {
		p.add(int64(10*(i+1)), t0.Add(time.Duration(i)*time.Second))
	}
	now := t0.Add(500 * time.Second)
	if d := p.behind(5000, now); d != 0 {
		t.Fatalf("behind %v at the end", d)
	}
	if d := p.behind(4990, now); d != time.Second {
		t.Fatalf("last point: behind %v", d)
	}
	p.add(7, now) // the source was truncated
	if d := p.behind(0, now.Add(3*time.Second)); d != 3*time.Second {
		t.Fatalf("after a truncation: behind %v", d)
	}
}

func TestLagPoints_WhatWasThereBeforeIsAtLeast(t *testing.T) {
	t.Parallel()
	var p lagPoints
	t0 := time.Unix(1000, 0)
	p.add(100, t0)
	p.add(150, t0.Add(time.Hour))
	now := t0.Add(2 * time.Hour)
	for _, c := range []struct {
		off     int64
		age     time.Duration
		atLeast bool
	}{{0, 2 * time.Hour, true}, {99, 2 * time.Hour, true}, {100, time.Hour, false}, {149, time.Hour, false}, {150, 0, false}, {1000, 0, false}} {
		if age, atLeast := p.age(c.off, now); age != c.age || atLeast != c.atLeast {
			t.Errorf("offset %d: %v, at least: %t; want %v, %t", c.off, age, atLeast, c.age, c.atLeast)
		}
	}
}

// sightings is the naive model: it retains every observed end offset of the source.
type sightings []lagPoint

func (s sightings) age(off int64, now time.Duration) time.Duration {
	for _, pt := range s {
		if pt.end > off {
			return now - pt.to
		}
	}
	return 0
}

// lagBound is how far an age may be off, as a share of it.
const lagBound = 0.08

func share(got, want time.Duration) float64 {
	return (got - want).Abs().Seconds() / (want + lagAgeOffset).Seconds()
}

// Whatever comes in whatever rhythm over two days: the age of any record is right within 8 %.
func TestLagPoints_AgesAreRightWithinEightPerCent(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		var p lagPoints
		var all sightings
		t0 := time.Unix(1000, 0)
		end, at := int64(0), time.Duration(0)
		for range rapid.IntRange(1, 12).Draw(t, "stretches") {
			step := time.Duration(rapid.Int64Range(1, int64(10*time.Minute)).Draw(t, "step"))
			quiet := time.Duration(rapid.Int64Range(0, int64(8*time.Hour)).Draw(t, "quiet"))
			each := rapid.Int64Range(0, 1000).Draw(t, "each")
			for range rapid.IntRange(0, 400).Draw(t, "sights") {
				at, end = at+step, end+each
				p.add(end, t0.Add(at))
				if len(all) == 0 || end > all[len(all)-1].end {
					all = append(all, lagPoint{end: end, to: at})
				}
			}
			if len(p.points) > maxLagPoints {
				t.Fatalf("%d points", len(p.points))
			}
			at += quiet
		}
		before := time.Duration(0)
		for i := len(all) - 1; i >= 0; i-- {
			off := all[i].end - 1
			got, atLeast := p.age(off, t0.Add(at))
			want := all.age(off, at)
			if atLeast {
				if got > want {
					t.Fatalf("offset %d: at least %v, and is %v", off, got, want)
				}
				continue
			}
			if share(got, want) > lagBound {
				t.Fatalf("offset %d: %v, is %v", off, got, want)
			}
			if got < before {
				t.Fatalf("offset %d: %v, younger than a later one", off, got)
			}
			before = got
		}
	})
}

// A busy day is the worst case for memory: every fetch response has a new end offset.
func TestLagPoints_ABusyDay(t *testing.T) {
	t.Parallel()
	var p lagPoints
	t0 := time.Unix(1000, 0)
	const sights, each = 24 * 3600 * 5, 200 * time.Millisecond
	for i := range sights {
		p.add(int64(i+1), t0.Add(time.Duration(i)*each))
	}
	now := time.Duration(sights) * each
	for i := 1; i < sights; i += 7 {
		want := now - time.Duration(i)*each
		got, atLeast := p.age(int64(i), t0.Add(now))
		if e := share(got, want); e > lagBound || atLeast {
			t.Fatalf("offset %d: %v (at least: %t), is %v", i, got, atLeast, want)
		}
	}
}

func BenchmarkLagPoints_Add(b *testing.B) {
	var p lagPoints
	t0 := time.Unix(1000, 0)
	for i := range b.N {
		p.add(int64(i), t0.Add(time.Duration(i)*100*time.Millisecond))
	}
}

//lockstep:race
func TestAges_OutliveALanesMove(t *testing.T) {
	t.Parallel()
	var a Ages
	id, began := model.Lane{Topic: "orders"}, time.Now()
	for i, readable := range []int64{10, 20, -1, 30} { // -1: no node reports the lane while it moves
		a.See([]model.LaneStatus{{Lane: id, Readable: readable}}, began.Add(time.Duration(i)*time.Minute))
	}
	now := began.Add(4 * time.Minute)
	for src, want := range map[int64]time.Duration{5: 4 * time.Minute, 15: 3 * time.Minute, 25: time.Minute, 30: 0} {
		if age, atLeast := a.Age(id, src, now); age != want || atLeast != (src < 10) {
			t.Errorf("offset %d is %s old (at least: %t), want %s", src, age, atLeast, want)
		}
	}
	a.See(nil, now)
	if age, atLeast := a.Age(id, 15, now); age != 0 || !atLeast {
		t.Errorf("a lane that was forgotten has a record of %s (at least: %t)", age, atLeast)
	}
}

// toldEnds is a source that returns a fixed end offset or error.
type toldEnds struct {
	cluster
	end   int64
	err   error
	asked int
}

func (s *toldEnds) ListOffsets(_ context.Context, parts []kafka.Part, at int64, _ bool) map[kafka.Part]kafka.Offset {
	s.asked++
	out := make(map[kafka.Part]kafka.Offset, len(parts))
	for _, p := range parts {
		o := kafka.Offset{Err: s.err}
		if at == kafka.AtEnd {
			o.Offset = s.end
		}
		out[p] = o
	}
	return out
}

// A lane that may not read any more never shows the lag that it had, let alone 0: it grows, or is not known.
func TestWatchEnds_LaneThatMayNotRead(t *testing.T) {
	t.Parallel()
	m, l, pass := clocked(t)
	src := &toldEnds{end: 100}
	m.src, m.lanes[l.id] = src, l
	l.opening.n = 1
	l.noteFetchResponse(0, 100, 100, m.now())
	l.landing.cursor.Src = 100
	pass(time.Hour)
	if m.fetchers.listSourceOffsets(t.Context()); src.asked != 0 {
		t.Fatal("the source is asked for an idle lane's ends, which its fetch session would tell")
	}
	shows := func(what string, state model.State, readable int64, lag time.Duration) {
		t.Helper()
		l.checkOverdue(m.now())
		s := l.status(m.now())
		if s.State != state || s.Readable != readable || s.LagSeconds != lag.Seconds() {
			t.Fatalf("%s: %s, readable up to %d, %v seconds; want %s, %d, %v", what, s.State, s.Readable, s.LagSeconds, state, readable, lag)
		}
	}
	l.noteSourceFault(model.ReasonNotAuthorized, "no READ")
	pass(11 * time.Second)
	src.end = 130
	m.fetchers.listSourceOffsets(t.Context())
	pass(time.Minute)
	shows("DESCRIBE is left", model.StateRetrying, 130, time.Minute)
	src.err = kerr.TopicAuthorizationFailed
	m.fetchers.listSourceOffsets(t.Context())
	shows("nothing is left", model.StateRetrying, -1, time.Minute)
	src.err = nil
	m.fetchers.listSourceOffsets(t.Context())
	shows("DESCRIBE is back", model.StateRetrying, 130, time.Minute)
	src.err = kerr.NotLeaderForPartition
	pass(listOffsetsEvery)
	m.fetchers.listSourceOffsets(t.Context())
	shows("a moment without leader", model.StateRetrying, 130, time.Minute+listOffsetsEvery)
	l.noteFetchResponse(0, 130, 130, m.now())
	shows("READ is back", model.StateCopying, 130, time.Minute+listOffsetsEvery)
}

// A lane whose ends could not be asked for while it was in trouble asks again when it is not: an idle one would hear nothing.
func TestWatchEnds_IdleLaneWithoutEnds(t *testing.T) {
	t.Parallel()
	m, l, pass := clocked(t)
	src := &toldEnds{end: 100}
	m.src, m.lanes[l.id] = src, l
	l.opening.n = 1
	l.noteFetchResponse(0, 100, 100, m.now())
	pass(time.Minute)
	l.source.forgetIfStale(m.now())
	m.fetchers.listSourceOffsets(t.Context())
	if s := l.status(m.now()); s.Readable != 100 {
		t.Errorf("readable up to %d, want 100", s.Readable)
	}
}

//lockstep:race
func TestWatchEnds_OtherSourceTellsNothing(t *testing.T) {
	t.Parallel()
	m, l, pass := clocked(t)
	src := &toldEnds{end: 7}
	m.src, m.lanes[l.id] = src, l
	m.view = offsetsync.NewView(statelog.New(m.opt.Target, "dr", statelog.Options{}))
	l.opening.n = 1
	l.noteFetchResponse(0, 100, 100, m.now())
	m.source.stopForOtherCluster("another cluster answers")
	pass(time.Minute)
	m.fetchers.listSourceOffsets(t.Context())
	if s := l.status(m.now()); s.Readable != -1 || src.asked != 0 {
		t.Errorf("readable up to %d, asked %d times", s.Readable, src.asked)
	}
}
