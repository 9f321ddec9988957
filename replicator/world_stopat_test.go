package replicator

import (
	"context"
	"time"

	"lockstep/internal/model"
	"lockstep/internal/slicelog"
	"lockstep/internal/statelog"
	"lockstep/internal/when"
	"lockstep/offsetsync"
)

func stopAtCase() featureCase {
	return featureCase{
		name: "stop_at", use: func(u *uses) { u.stopAt = true },
		reaches: []string{"finished before a later record", "finished at the high watermark", "finished inside a batch",
			"later stop_at for a finished lane", "stop_at removed", "start after a stored end"},
		faults: []fault{faultEndHoldsForAnyStop},
	}
}

// stopTimes gives a link a stop_at, and moves it to later times. Each process reloads at another time.
type stopTimes struct {
	noFeature
	w          *world
	configured time.Time // zero: none
	loaded     map[*proc]time.Time
	applied    map[*proc]bool // FinishLanes has run since the world healed
	endStored  bool
}

func newStopTimes(w *world) feature {
	at := w.now.Add(time.Duration(w.choose.pick(30)) * time.Second)
	return &stopTimes{w: w, configured: at, loaded: make(map[*proc]time.Time), applied: make(map[*proc]bool)}
}

func (s *stopTimes) steps() []worldStep {
	return []worldStep{
		{name: "lanes are finished", weight: 10, do: s.stepFinish},
		{name: "later stop_at", weight: 3, do: s.stepLater},
	}
}

// Put is what [slicelog.Log] needs of the state topic.
func (c *stateClient) Put(ctx context.Context, es ...statelog.Entry) error {
	wait, err := c.Queue(ctx, es...)
	if err != nil {
		return err
	}
	return wait(ctx)
}

func (s *stopTimes) configure(p *proc, opt *Options) {
	s.loaded[p] = s.configured
	opt.Tuning.Stop, opt.Slices = when.Moment{At: s.configured}, slicelog.New(p.view, p.state)
}

func (s *stopTimes) landed(key []string, _ []byte) {
	s.endStored = s.endStored || key[0] == "slice"
	if key[0] == "claim" && s.endStored {
		s.w.reach("start after a stored end")
	}
}

func (s *stopTimes) stepFinish(w *world) {
	if p, ok := w.pickProc(owns); ok && !p.has("stop_at") {
		p.start("stop_at", p.m.FinishLanes)
		if w.choose.pick(3) > 0 {
			p.finishTask("stop_at")
		}
	}
}

func (s *stopTimes) stepLater(w *world) {
	if !s.configured.IsZero() {
		s.configured = s.configured.Add(time.Duration(1+w.choose.pick(20)) * time.Second)
	}
	if p, ok := w.pickProc(owns); ok {
		s.reload(p)
	}
}

func (s *stopTimes) reload(p *proc) {
	if s.loaded[p].Equal(s.configured) {
		return
	}
	if p.status(0).State == model.StateFinished {
		s.w.reach("later stop_at for a finished lane")
	}
	s.w.logf("%s has stop_at %d", p.name, s.configured.UnixMilli())
	s.loaded[p] = s.configured
	t := p.m.tuning()
	t.Stop = when.Moment{At: s.configured}
	p.m.Tune(t)
}

func (s *stopTimes) sent(p *proc, t *target, b stored) {
	for _, r := range b.recs {
		if at, ts := s.loaded[p], b.contents[r.id].timestamp; !at.IsZero() && ts >= at.UnixMilli() {
			s.w.failf("%s: %s sends a record with timestamp %d, and its stop_at is %d", t.lane, p.name, ts, at.UnixMilli())
		}
	}
}

// heal removes stop_at, or lets its time pass.
func (s *stopTimes) heal() {
	if s.w.choose.pick(3) == 0 {
		s.configured = time.Time{}
		s.w.reach("stop_at removed")
	} else if passed := s.configured.Add(stopGrace); s.w.now.Before(passed) {
		s.w.now = passed
	}
}

func (s *stopTimes) round(p *proc) {
	s.reload(p)
	if !p.has("stop_at") {
		p.start("stop_at", p.m.FinishLanes)
		p.finishTask("stop_at")
		s.applied[p] = true
	}
}

func (s *stopTimes) restless(p *proc, i int) string {
	state, src := p.status(i).State, s.w.sources[i]
	switch {
	case !s.loaded[p].Equal(s.configured):
		return p.name + " has not reloaded stop_at"
	case s.configured.IsZero() && state == model.StateFinished:
		return "a lane is finished without stop_at"
	case !s.configured.IsZero() && state == model.StateCopying && src.stable() == src.end && !src.branched:
		return "a lane is not finished after stop_at" // unless an open transaction may hold older records
	case state == model.StateFinished && !s.applied[p]:
		return p.name + " has not applied stop_at"
	}
	return ""
}

func (s *stopTimes) ends(_ *proc, _ int, st model.LaneStatus) bool {
	return st.State == model.StateFinished
}

// judge checks that a finished lane has passed every record before the first one that is not before stop_at. A finished lane
// does not fetch, so it does not see a truncation.
func (s *stopTimes) judge(i int, st offsetsync.LaneState) {
	w, src := s.w, s.w.sources[i]
	if ps := w.alive(true); len(ps) == 0 || ps[0].status(i).State != model.StateFinished || src.branched {
		return
	}
	for _, tr := range w.truths {
		switch {
		case tr.lane != src.lane || tr.off < st.Cursor.Src:
		case tr.timestamp >= s.configured.UnixMilli():
			w.reach("finished before a later record")
			for _, b := range src.log {
				if b.BaseOffset < tr.off && tr.off < b.Next() && tr.off == st.Cursor.Src {
					w.reach("finished inside a batch")
				}
			}
			return
		case tr.committed && !tr.compacted && !tr.deleted && !w.omitted(tr):
			w.failf("%s is finished at source offset %d, and record %d is before stop_at", src.lane, st.Cursor.Src, tr.off)
			return
		}
	}
	w.reach("finished at the high watermark")
}
