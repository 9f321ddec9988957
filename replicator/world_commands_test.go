package replicator

import (
	"context"
	"slices"
	"strings"
	"testing"

	"lockstep/internal/model"
	"lockstep/offsetsync"
)

func commandsCase() featureCase {
	return featureCase{
		name: "commands", use: func(u *uses) { u.commands = true },
		reaches: []string{"pause done", "resume done", "retry done", "skip done", "rebuild done", "command timed out",
			"crash during a command", "pause with a batch in flight", "start while paused", "rebuild of a mirror with records"},
		faults: []fault{faultPauseNotDurable, faultSkipNotRecorded, faultRebuildKeepsRecords},
	}
}

// operator gives commands through [Manager.Order]. Lanes stop for it at gaps, and at records that the target rejects.
type operator struct {
	noFeature
	w          *world
	pauseOnGap bool
	commands   []*command

	paused   bool           // a pause was reported as done, and none was lifted since
	knows    map[*proc]bool // the processes that reported it or started later
	lifts    int
	rebuilds [worldLanes]rebuild
}

// rebuild is the newest rebuild of a lane.
type rebuild struct {
	origin  model.Cursor
	removed []placed // the copies that the mirror held
}

// command is one call of [Manager.Order], and its context. Order waits on channels, which would block the only thread. It asks
// for Done first, so Done returns only when Order has something to receive.
type command struct {
	context.Context //nolint:containedctx // it is one
	model.Order
	p       *proc
	task    *task
	lane    int
	expired bool
	ended   bool
	done    bool
}

func (c *command) Done() <-chan struct{} {
	for c.waits() {
		if c.expired {
			closed := make(chan struct{})
			close(closed)
			return closed
		}
		c.p.step("wait")
	}
	return nil
}

func (c *command) Err() error {
	if c.expired {
		return context.DeadlineExceeded
	}
	return nil
}

// waits reports whether lanes are still draining for the command, or its lane has not taken it yet.
func (c *command) waits() bool {
	if len(c.Lanes) == 0 {
		return slices.ContainsFunc(c.p.tasks, func(t *task) bool { return t.parent == c.task })
	}
	it := c.p.lane(c.lane).control.intent
	return it != nil && !it.automatic
}

func newOperator(w *world) feature {
	return &operator{w: w, pauseOnGap: w.choose.pick(2) == 0, knows: make(map[*proc]bool)}
}

func (o *operator) steps() []worldStep {
	return []worldStep{
		{name: "command", weight: 16, do: o.stepCommand},
		{name: "command times out", weight: 2, do: o.stepTimeout},
		{name: "pauses are followed", weight: 3, do: o.stepFollow},
		{name: "record that the target rejects", weight: 4, do: o.stepRejected},
	}
}

func (o *operator) configure(p *proc, opt *Options) {
	opt.Tuning.PauseOnGap = o.pauseOnGap
	opt.Differs = func(model.Lane) bool { return true } // so a lane that copies may be rebuilt
	o.knows[p] = o.paused
}

func (o *operator) stepRejected(w *world) {
	i := w.pickLane()
	w.sources[i].append(-1, 1+w.choose.pick(3))
	w.truths[len(w.truths)-1].rejected = true
	if p, ok := w.pickProc(owns); ok && w.choose.pick(3) > 0 {
		p.work(i)
		p.work(i)
	}
}

func (o *operator) acceptAll() {
	for _, tr := range o.w.truths {
		tr.rejected = false
	}
}

func (o *operator) stepFollow(w *world) {
	if p, ok := w.pickProc(owns); ok {
		p.m.drainer.followPauses()
	}
}

// stepCommand mostly gives a command that fits the lane's state.
func (o *operator) stepCommand(w *world) {
	p, ok := w.pickProc(func(p *proc) bool { return owns(p) && !p.has("command") })
	if !ok {
		return
	}
	i := w.pickLane()
	s := p.status(i)
	kinds := []model.OrderKind{model.OrderPause, model.OrderResume, model.OrderRetry, model.OrderSkip, model.OrderRebuild}
	switch {
	case w.choose.pick(5) == 0:
	case len(p.view.Pauses()) > 0:
		kinds = []model.OrderKind{model.OrderResume}
	case s.State == model.StateStopped:
		kinds = []model.OrderKind{model.OrderRetry, model.OrderSkip, model.OrderSkip, model.OrderRebuild}
	default:
		kinds = []model.OrderKind{model.OrderPause, model.OrderRebuild}
	}
	kind, _ := pickOf(w, kinds)
	if w.choose.pick(2) == 0 {
		if kind == model.OrderRetry {
			o.acceptAll()
		}
		w.sources[i].append(-1, 1)
		p.fetch(i, 4)
		if p.send(i) && kind == model.OrderPause {
			w.reach("pause with a batch in flight")
		}
	}
	to := s.SkipTo
	if to == 0 || w.choose.pick(3) == 0 {
		to = int64(w.choose.pick(int(w.sources[i].end) + 2))
	}
	o.give(p, kind, i, to)
	for range w.choose.pick(4) {
		p.advanceWaiting()
		p.finishTask("enter")
	}
}

func (o *operator) give(p *proc, kind model.OrderKind, i int, to int64) {
	c := &command{Context: context.Background(), Order: model.Order{Kind: kind, By: "operator"}, p: p, lane: i}
	if kind != model.OrderPause && kind != model.OrderResume {
		c.Lanes, c.To = []model.LaneRef{{Topic: "orders", Partition: int32(i)}}, to
	}
	o.commands = append(o.commands, c)
	p.start("command", func(context.Context) {
		c.task = o.w.running
		p.state.readAll()
		lifts := o.lifts
		steps, err := p.m.Order(c, c.Order)
		o.w.logf("%s: %+v: %+v, %v", p.name, c.Order, steps, err)
		c.ended, c.done = true, len(steps) == 1 && steps[0].Done
		if c.done {
			o.w.reach(string(kind) + " done")
		}
		if c.done && kind == model.OrderPause && lifts == o.lifts {
			o.paused, o.knows[p] = true, true
			o.judgePause(p)
		}
	})
}

// judgePause checks that a process which has reported a pause waits for no produce response.
func (o *operator) judgePause(p *proc) {
	for _, c := range p.conns {
		for _, r := range slices.Concat(c.queue, c.handled) {
			if s := p.status(int(r.t.part.Partition)); s.State != model.StateStopped {
				o.w.failf("%s is %s with a batch in flight, after a pause was reported as done", s.Lane, s.State)
			}
		}
	}
}

func (o *operator) stepTimeout(*world) { o.timeOut(func(*command) bool { return true }) }

func (o *operator) timeOut(which func(*command) bool) {
	for _, c := range o.commands {
		if which(c) && c.p.alive && !c.ended && c.task != nil && (c.task.at == "wait" || c.task.at == "pause") {
			c.expired = true
			o.w.reach("command timed out")
		}
	}
}

func (o *operator) sent(p *proc, t *target, _ stored) {
	if o.knows[p] {
		o.w.failf("%s: %s sends a batch while the link is paused", t.lane, p.name)
	}
}

func (o *operator) landed(key []string, _ []byte) {
	if key[0] == "pause" && len(key) > 2 || key[0] == wipedKey {
		o.paused = false
		o.lifts++
		clear(o.knows)
	}
	if key[0] == wipedKey {
		o.rebuilds = [worldLanes]rebuild{}
	}
	if key[0] == "claim" && o.paused {
		o.w.reach("start while paused")
	}
}

// opened forgets the copies that a rebuild replaces.
func (o *operator) opened(t *target, op storedOpening) {
	if !op.Anew {
		return
	}
	r := rebuild{origin: op.Origin, removed: slices.DeleteFunc(t.living(), func(c placed) bool { return !t.holds(c) })}
	if len(r.removed) > 0 {
		o.w.reach("rebuild of a mirror with records")
	}
	o.rebuilds[t.part.Partition] = r
	for _, tr := range o.w.truths {
		if tr.lane == t.lane {
			tr.landed = nil
		}
	}
	t.copies, t.orphans, t.origin = nil, nil, op.Origin.Src
}

func (o *operator) appended(t *target, b stored) {
	for _, old := range t.log {
		for _, r := range old.recs {
			if from := o.rebuilds[t.part.Partition].origin.Dst; t.start <= r.off && r.off < from {
				o.w.failf("%s: offset %d is written after a rebuild, and offset %d from before it is not deleted", t.lane, b.BaseOffset, r.off)
			}
		}
	}
}

func (o *operator) heal() {
	o.acceptAll()
	if slices.ContainsFunc(o.commands, func(c *command) bool { return c.task != nil && !c.ended && !c.p.alive }) {
		o.w.reach("crash during a command")
	}
}

// round resumes the link, and retries the lanes that wait for an operator.
func (o *operator) round(p *proc) {
	p.m.drainer.followPauses()
	o.timeOut(func(c *command) bool { return o.w.targets[c.lane].weak })
	for i := range o.w.exist {
		if kind := o.remedy(p, i); kind != "" && !p.has("command") {
			o.give(p, kind, i, 0)
		}
	}
}

func (o *operator) remedy(p *proc, i int) model.OrderKind {
	switch s := p.status(i); {
	case len(p.view.Pauses()) > 0:
		return model.OrderResume
	case s.State == model.StateStopped && (s.Reason == model.ReasonRefused || s.Reason == model.ReasonGap && o.pauseOnGap):
		return model.OrderRetry
	}
	return ""
}

func (o *operator) restless(p *proc, i int) string {
	if kind := o.remedy(p, i); kind != "" {
		return "a lane waits for the command " + string(kind)
	}
	return ""
}

// gave reports whether there was a command of that kind for a lane.
func (o *operator) gave(kind model.OrderKind, l model.Lane, match func(*command) bool) bool {
	return slices.ContainsFunc(o.commands, func(c *command) bool { return c.Kind == kind && c.lane == int(l.Partition) && match(c) })
}

func isSkip(g model.Gap) bool { return strings.HasPrefix(g.Reason, "skipped") }

// outdated allows for a gap being stored before its command takes effect, and staying when the lane goes back.
func (o *operator) outdated(g model.Gap) bool {
	if g.Reason == "rebuilt" {
		return o.gave(model.OrderRebuild, g.Lane, func(c *command) bool { return !c.done })
	}
	rebuilt := o.rebuilds[g.Lane.Partition].origin.Dst > 0
	if g.Reason == model.GapMissing {
		return rebuilt
	}
	return isSkip(g) && (o.w.rulesChanged || rebuilt || o.w.sources[g.Lane.Partition].branched ||
		o.gave(model.OrderSkip, g.Lane, func(c *command) bool { return c.To == g.To && !c.done }))
}

func (o *operator) judge(i int, st offsetsync.LaneState) {
	lane, r := o.w.targets[i].lane, o.rebuilds[i]
	for _, g := range st.Gaps {
		if isSkip(g) && !o.gave(model.OrderSkip, lane, func(c *command) bool { return c.To == g.To }) {
			o.w.failf("%s: source offsets %d to %d were skipped without a command", lane, g.From, g.To-1)
		}
	}
	for _, c := range r.removed {
		if c.off < r.origin.Src && !slices.ContainsFunc(st.Gaps, func(g model.Gap) bool { return g.From <= c.off && c.off < g.To }) {
			o.w.failf("%s: a rebuild deleted the only copy of source record %d, and recorded no gap", lane, c.off)
		}
	}
}

// A lane that starts paused shows its stored cursor, but has not read the leader epochs below it. Its recovery needs the stored ones.
func TestCase_SourceIsTruncatedWhileALaneStartsPaused(t *testing.T) {
	t.Parallel()
	w := newWorld(newShared(t), second{}, noFault, traits{uses: uses{commands: true}})
	t.Cleanup(w.close)
	s, p := w.sources[0], w.opened("a")
	s.append(-1, 2)
	s.append(-1, 2)
	s.truncate(2)
	s.append(-1, 4)
	p.work(0)
	w.features[0].(*operator).give(p, model.OrderPause, 0, 0)
	p.work(0)
	p.end("killed")
	w.targets[0].stranger(1) // so the clean end does not count
	s.swap()
	w.mustRest(t)
	w.orphansAre(t, model.Gap{From: 2, To: 6, DstFrom: 2, DstTo: 6})
}

// The mirror's only batch is above the high watermark when a rebuild lists its offsets. The rebuild's marker follows that batch.
func TestCase_RebuildOfAMirrorThatLooksEmpty(t *testing.T) {
	t.Parallel()
	w := newWorld(newShared(t), second{}, noFault, traits{uses: uses{commands: true}})
	t.Cleanup(w.close)
	p := w.opened("a")
	w.targets[0].stranger(1)
	w.features[0].(*operator).give(p, model.OrderRebuild, 0, 0)
	p.advanceWaiting()
	p.finishTask("enter")
	w.sources[0].append(-1, 1)
	w.mustRest(t)
	if start := w.targets[0].start; start != 2 {
		t.Fatalf("the mirror starts at offset %d, want 2\n%s", start, w.story())
	}
}

// A skip keeps the leader epochs, so that a truncation before or after it is found, and a clean election is not taken for one.
//
//lockstep:race
func TestCase_SourceChangesAroundASkip(t *testing.T) {
	t.Parallel()
	truncate := func(s *source) { s.truncate(1); s.append(-1, 6) }
	skip := model.Gap{From: 2, To: 5}
	for name, c := range map[string]struct {
		before, after func(*source)
		done          bool
		gaps          []model.Gap
	}{
		"truncated before": {before: truncate, after: func(*source) {}, gaps: []model.Gap{{From: 1, To: 2, DstFrom: 1, DstTo: 2}}},
		"truncated after": {before: func(s *source) { s.append(-1, 3) }, after: truncate, done: true,
			gaps: []model.Gap{skip, {From: 1, To: 5, DstFrom: 1, DstTo: 2}}},
		"elected among those skipped": {before: func(s *source) { s.append(-1, 1); s.elect(); s.append(-1, 3) }, after: (*source).elect, done: true,
			gaps: []model.Gap{skip}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(newShared(t), second{}, noFault, traits{uses: uses{commands: true}})
			t.Cleanup(w.close)
			s, p, o := w.sources[0], w.opened("a"), w.features[0].(*operator)
			s.append(-1, 1)
			s.append(-1, 1)
			p.work(0)
			p.lane(0).stop(model.ReasonCorrupt, "")
			c.before(s)
			o.give(p, model.OrderSkip, 0, 5)
			for range 20 {
				p.advanceWaiting()
				p.finishTask("enter")
			}
			if last := o.commands[0]; !last.ended || last.done != c.done {
				t.Fatalf("the skip has ended: %v, is done: %v\n%s", last.ended, last.done, w.story())
			}
			c.after(s)
			w.mustRest(t)
			w.orphansAre(t, c.gaps...)
		})
	}
}
