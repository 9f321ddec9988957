package replicator

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/offsetsync"
)

func TestFetcher_LooksAtQuietLanesOnlyWhenSomethingChanged(t *testing.T) {
	t.Parallel()
	named := &kmsg.FetchResponse{Topics: make([]kmsg.FetchResponseTopic, 1)}
	for name, c := range map[string]struct {
		change    func(*fetcher, *lane)
		unchanged bool
	}{
		"nothing":                  {func(*fetcher, *lane) {}, true},
		"a lane is added":          {func(f *fetcher, l *lane) { f.add(addLane(l.m, 0)) }, false},
		"a lane is removed":        {func(f *fetcher, l *lane) { f.remove(l) }, false},
		"a response names a topic": {func(f *fetcher, _ *lane) { f.handleResponse(named) }, false},
		"a lane is opened again": {func(f *fetcher, l *lane) {
			l.begin(offsetsync.Opening{N: 2, Term: testTerm, Origin: model.Cursor{Src: 7}})
			f.signal()
		}, false},
		"a lane is left out of polls": {func(f *fetcher, l *lane) { f.forget(f.requested[l]) }, false},
		"many polls": {func(f *fetcher, _ *lane) {
			for range quietPolls {
				f.handleResponse(&kmsg.FetchResponse{})
			}
		}, false},
	} {
		m, l, _ := newOpenLane(t)
		f := &fetcher{pool: m.fetchers, lanes: map[*lane]struct{}{l: {}}, wake: make(chan struct{}, 1), session: kafka.NewSession(),
			requested: make(map[*lane]*sessionEntry), byPart: make(map[kafka.Part]*sessionEntry)}
		f.updateSession()
		f.handleResponse(&kmsg.FetchResponse{})
		if l.fetch.idleAt != 100 {
			t.Fatalf("after an empty response the lane is idle at %d", l.fetch.idleAt)
		}
		if c.change(f, l); f.unchanged() != c.unchanged {
			t.Errorf("%s: unchanged is %v", name, !c.unchanged)
		}
	}
}

//lockstep:race
func TestFetcher_PollsRarelyOnlyWhenNoLaneCanBeAdded(t *testing.T) {
	t.Parallel()
	m, l, _ := newOpenLane(t)
	f := &fetcher{pool: m.fetchers, lanes: map[*lane]struct{}{l: {}}}
	if wait := f.beginPoll(true, false); wait != longPoll {
		t.Errorf("a fetcher with room waits %s", wait)
	}
	for f.add(addLane(m, 0)) {
		continue
	}
	if wait := f.beginPoll(false, false); wait != longPoll {
		t.Errorf("a fetcher whose lanes changed waits %s", wait)
	}
	wait := f.beginPoll(true, false)
	if f.remove(l); wait != quietPoll || f.hasRoom() {
		t.Errorf("a full and quiet fetcher waits %s, and has room: %v", wait, f.hasRoom())
	}
}
