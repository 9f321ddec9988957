package failback

import (
	"errors"
	"testing"
	"time"

	"lockstep/offsetsync"
)

//lockstep:race
func TestBlockingLanes_UnsettledOrRecreated(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		change               func(*lane)
		tail                 string
		replaced             bool
		unsettled, recreated int
	}{
		"failed over":                {},
		"not sealed":                 {change: func(l *lane) { l.state.Opening.Term.Owner = "node" }, unsettled: 1},
		"damaged state":              {change: func(l *lane) { l.state.Fault = errors.New("damaged") }, unsettled: 1},
		"never copied":               {change: func(l *lane) { l.hasState, l.state = false, offsetsync.LaneState{} }},
		"recreated, one record":      {change: func(l *lane) { l.recreated, l.oldStart = true, 124 }, recreated: 1},
		"recreated, empty":           {change: func(l *lane) { l.recreated, l.oldStart = true, 125 }},
		"recreated, rebuild":         {change: func(l *lane) { l.recreated = true }, tail: TailRebuild},
		"another cluster":            {replaced: true, tail: TailForward, recreated: 1},
		"another cluster, no mirror": {change: func(l *lane) { l.onNewSource = false }, replaced: true},
	} {
		s := observedState{lanes: []*lane{failedOverLane(t, c.change)}, oldSourceReplaced: c.replaced}
		if unsettled, recreated := s.blockingLanes(c.tail); len(unsettled) != c.unsettled || len(recreated) != c.recreated {
			t.Errorf("%s: unsettled %v, recreated %v; want %d and %d", name, unsettled, recreated, c.unsettled, c.recreated)
		}
	}
}

//lockstep:race
func TestLaterFailover_OnlyAfterTheApplicationsReturned(t *testing.T) {
	t.Parallel()
	at, later := time.Unix(1000, 0), time.Unix(1001, 0)
	forward := []offsetsync.Stop{{ID: "failover", At: at}, {ID: "aborted", At: later, Lifted: true}}
	for name, c := range map[string]struct {
		reverse offsetsync.Stop
		want    bool
	}{
		"earlier":                  {offsetsync.Stop{ID: "back", At: at.Add(-time.Second)}, false},
		"at the same time":         {offsetsync.Stop{ID: "back", At: at}, false},
		"later":                    {offsetsync.Stop{ID: "back", At: later}, true},
		"later but lifted":         {offsetsync.Stop{ID: "back", At: later, Lifted: true}, false},
		"reverse link added later": {offsetsync.Stop{ID: BirthStop, At: later}, false},
	} {
		if run, ok := laterFailover(forward, []offsetsync.Stop{c.reverse}); ok != c.want || ok && run != c.reverse.ID {
			t.Errorf("%s: got %q, %v; want %v", name, run, ok, c.want)
		}
	}
}

func TestLane_MayHaveLostMoreThanItsTail(t *testing.T) {
	t.Parallel()
	deleted := func(l *lane) {
		l.onOldSource = false
		l.oldStart, l.End = 0, 0
	}
	for name, c := range map[string]struct {
		change               func(*lane)
		end                  int64
		excluded, seen, want bool
	}{
		"intact":                    {end: 125},
		"end unknown":               {end: -1},
		"the log has shrunk":        {end: 126, want: true},
		"retention up to the tail":  {change: func(l *lane) { l.oldStart = 120 }, end: 125},
		"retention within the tail": {change: func(l *lane) { l.oldStart = 121 }, end: 125, want: true},
		"deleted, had a tail":       {change: deleted, end: 121, seen: true, want: true},
		"deleted, had no tail":      {change: deleted, end: 120, seen: true},
		"deleted, end not seen":     {change: deleted, end: 120, want: true},
		"deleted, not copied back":  {change: deleted, end: 120, excluded: true},
		"mirror deleted afterwards": {change: func(l *lane) { l.onNewSource = false }, end: 125},
		"mirror lost before":        {change: func(l *lane) { l.onNewSource, l.state.Opening.Term.Owner = false, "node" }, end: 125, want: true},
	} {
		if got := failedOverLane(t, c.change).mayHaveLostMore(c.end, !c.excluded, c.seen); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
