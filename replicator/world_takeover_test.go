package replicator

import (
	"fmt"
	"slices"
	"testing"

	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

// preservingWorld is a calm world with offsets: preserve, whose source starts at an offset.
func preservingWorld(sh *shared, tr traits, start int64) *world {
	tr.uses.sameOffsets = true
	w := newWorld(sh, first{}, noFault, tr)
	w.sources[0].start, w.sources[0].end = start, start
	return w
}

func (w *world) shift() model.Shift {
	st, _ := w.reader(w.state.parts).view.Lane(w.targets[0].lane)
	return st.Shift()
}

// takeOver is a change of owner, while the old one is frozen with the batches of offsets 2 to 7 on their way.
type takeOver struct {
	traits  traits
	change  func(*source) // after the old owner has fetched
	needs   []fault       // each of them must break a promise
	elected bool          // the frozen batches have a new leader epoch, which their writer stores only when it wakes
}

// run lets some of the frozen batches arrive before the new owner's step wakesAt, and the rest after its last step. It reports
// whether there was such a step, and the first broken promise.
func (c takeOver) run(sh *shared, f fault, wakesAt, batches int) (woke bool, failure string) {
	w := preservingWorld(sh, c.traits, 0)
	defer w.close()
	w.fault, w.tracing = f, true
	s, old := w.sources[0], w.opened("a")
	s.append(-1, 2)
	old.work(0)
	if c.elected {
		s.elect()
	}
	for range 3 {
		s.append(-1, 2)
	}
	old.fetch(0, 4)
	if !c.elected {
		old.sendAll(0)
	}
	c.change(s)
	steps := 0
	step := func() bool {
		if steps == wakesAt {
			old.wake(batches)
		}
		steps++
		return true
	}
	next := w.runWorker("b")
	next.finishTask("own")
	for step() && next.advance("enter", 1) {
		continue
	}
	for range 2 {
		step()
		next.sendAll(0)
		for conn := next.conns[0]; step() && len(conn.queue) > 0; {
			conn.handle()
		}
		w.replicate()
		for next.answer() {
			continue
		}
	}
	old.handleAll()
	s.append(-1, 1)
	if w.heal(); w.failure == "" {
		w.judge()
	}
	if w.failure != "" {
		failure = fmt.Sprintf("%d batches at step %d: %s\n%s", batches, wakesAt, w.failure, w.story())
	}
	return steps > wakesAt, failure
}

// wake lets the broker handle some of a frozen process's batches, and then forget their producer if it can.
func (p *proc) wake(batches int) {
	p.finishTask("plan")
	for p.send(0) {
		continue
	}
	for c := p.conns[0]; batches > 0 && len(c.queue) > 0; batches-- {
		c.handle()
	}
	if l := p.w.procs[1].lane(0); !l.phase.open() { // later, it is a known exception: see stepSweep
		p.w.targets[0].forget()
	}
}

// explore returns the first broken promise of all orders of events.
func (c takeOver) explore(sh *shared, f fault) (failure string) {
	for batches := 1; batches <= 3; batches++ {
		for wakesAt, woke := 0, true; woke && failure == ""; wakesAt++ {
			woke, failure = c.run(sh, f, wakesAt, batches)
		}
	}
	return failure
}

func TestWorld_FrozenWriterWakesDuringATakeOver(t *testing.T) {
	kafkatest.NoRace(t)
	t.Parallel()
	plain, unchanged := uses{plain: true}, func(*source) {}
	truncate := func(s *source) {
		s.truncate(2)
		for range 3 {
			s.append(-1, 2)
		}
	}
	for name, c := range map[string]takeOver{
		"plain":            {traits: traits{uses: plain}, change: unchanged},
		"merged":           {traits: traits{uses: plain, stress: true}, change: func(s *source) { s.append(-1, 1) }},
		"clean election":   {traits: traits{uses: plain}, change: (*source).elect, elected: true},
		"expired producer": {traits: traits{uses: plain, aged: true}, change: unchanged, needs: []fault{faultReplicasNotAwaited}},
		"compacted":        {change: func(s *source) { s.compact(1, func(rec) bool { return true }) }, needs: []fault{faultHolePassed}},
		"deleted":          {change: func(s *source) { s.retain(6) }, needs: []fault{faultHolePassed}},
		"truncated":        {change: truncate, needs: []fault{faultDuplicateTrusted, faultOwnEpochsTrusted}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			sh := newShared(t)
			if failure := c.explore(sh, noFault); failure != "" {
				t.Fatal(failure)
			}
			for _, f := range c.needs {
				if c.explore(sh, f) == "" {
					t.Errorf("%q was put in, and broke no promise", f)
				}
			}
		})
	}
}

// The padding's sequences wrap, and a process dies after that.
func TestCase_PaddingBeyondTheLastSequence(t *testing.T) {
	kafkatest.NoRace(t)
	t.Parallel()
	const start = 1<<31 + 40*paddingRecords + 7
	w := preservingWorld(newShared(t), traits{uses: uses{plain: true}}, start)
	t.Cleanup(w.close)
	mirror := w.targets[0]
	mirror.maxPadding = paddingRecords
	w.sources[0].append(-1, 3)
	p := w.opened("a")
	for mirror.end <= 1<<31 && p.advance("spawned", 1) {
		w.ghosts = nil
		if held := mirror.end - mirror.start; held > batchesPerTurn*paddingRecords {
			t.Fatalf("the mirror holds %d records of padding", held)
		}
	}
	if s := p.status(0); s.Reason != model.ReasonPadding {
		t.Fatalf("the lane is %s: %s", s.State, s.Detail)
	}
	p.end("killed")
	w.heal()
	if w.failure != "" || mirror.start != start || mirror.end != start+3 || w.shift() != (model.Shift{}) {
		t.Fatalf("the mirror has offsets %d to %d, shift %+v: %s", mirror.start, mirror.end, w.shift(), w.failure)
	}
}

func TestCase_SourceStartMovesDuringThePadding(t *testing.T) {
	t.Parallel()
	w := preservingWorld(newShared(t), traits{uses: uses{plain: true}}, 6)
	t.Cleanup(w.close)
	w.sources[0].append(-1, 5)
	w.opened("a").advance("spawned", 3)
	w.sources[0].retain(9)
	w.mustRest(t)
	if mirror := w.targets[0]; mirror.start != 9 || mirror.end != 11 {
		t.Fatalf("the mirror has offsets %d to %d, want 9 to 11", mirror.start, mirror.end)
	}
}

//lockstep:race
func TestCase_OtherProducerWritesDuringThePadding(t *testing.T) {
	t.Parallel()
	w := preservingWorld(newShared(t), traits{}, 8)
	t.Cleanup(w.close)
	mirror, p := w.targets[0], w.opened("a")
	p.advance("spawned", 3)
	at := mirror.end
	mirror.stranger(1)
	w.heal()
	if s := p.status(0); at == 0 || mirror.start != at || s.Reason != model.ReasonNotEmpty {
		t.Fatalf("the record at %d is in a mirror that starts at %d, and the lane is %s: %s", at, mirror.start, s.State, s.Detail)
	}
}

//lockstep:race
func TestCase_BrokerForgetsThatThePaddingWasDeleted(t *testing.T) {
	t.Parallel()
	for name, next := range map[string]func(*testing.T, *proc){
		"while the link runs": func(t *testing.T, p *proc) { t.Helper(); p.m.mirrors.watchPadding(t.Context()) },
		"before a failover":   func(_ *testing.T, p *proc) { p.w.failOverForGood() },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := preservingWorld(newShared(t), traits{}, 4)
			t.Cleanup(w.close)
			mirror, p := w.targets[0], w.opened("a")
			p.finishTask("spawned")
			padding := slices.Clone(mirror.log)
			w.sources[0].append(-1, 2)
			w.mustRest(t)
			mirror.start = 0
			mirror.log = slices.Concat(padding, mirror.log)
			next(t, p)
			if mirror.start != 4 {
				t.Fatalf("the mirror starts at offset %d, want 4", mirror.start)
			}
		})
	}
}

//lockstep:race
func TestCase_CausesOfAShift(t *testing.T) {
	t.Parallel()
	commit := func(w *world, p *proc) {
		w.sources[0].append(1, 1)
		w.sources[0].finish(1, true)
		p.work(0)
	}
	for name, c := range map[string]struct {
		happens func(*world, *proc)
		want    model.Shift
	}{
		"crash":      {func(_ *world, p *proc) { p.end("killed") }, model.Shift{}},
		"one marker": {commit, model.Shift{}},
		"seals of earlier failovers": {func(w *world, _ *proc) {
			s := w.sources[0]
			for _, seals := range []int{1, 2, 1} {
				for range seals {
					s.open[9] = s.end
					s.finish(9, false)
				}
				s.append(-1, 2)
			}
		}, model.Shift{}},
		"two markers": {func(w *world, p *proc) {
			commit(w, p)
			commit(w, p)
		}, model.Shift{By: -1, Cause: model.ShiftHoles}},
		"crash soon after a marker": {func(w *world, p *proc) {
			commit(w, p)
			w.heal()
			p.end("killed")
		}, model.Shift{By: 1, Cause: model.ShiftSeal}},
		"crash long after a marker": {func(w *world, p *proc) {
			commit(w, p)
			w.features[0].(*sameOffsets).stepLater(w)
			p.work(0)
			p.end("killed")
		}, model.Shift{}},
		"a new leader's batch that ends in a hole": {func(w *world, _ *proc) {
			w.sources[0].elect()
			w.sources[0].append(-1, 2)
			w.sources[0].compact(1, func(r rec) bool { return r.off == 3 })
		}, model.Shift{}},
		"retention": {func(w *world, _ *proc) {
			w.sources[0].append(-1, 5)
			w.sources[0].retain(7)
		}, model.Shift{By: -4, Cause: model.ShiftGap}},
		"a gap beyond the budget": {func(w *world, _ *proc) {
			w.sources[0].end += 2_000_001
			w.sources[0].retain(w.sources[0].end)
		}, model.Shift{By: -2_000_000, Cause: model.ShiftGap}},
		"a hole after the target has forgotten the producer": {func(w *world, p *proc) {
			commit(w, p)
			commit(w, p)
			w.heal()
			clear(w.targets[0].known)
		}, model.Shift{By: -1, Cause: model.ShiftHoles}},
		"crash some seconds after a gap": {func(w *world, p *proc) {
			w.sources[0].append(-1, 5)
			w.sources[0].append(-1, 1)
			w.sources[0].retain(7)
			w.heal()
			w.now = w.now.Add(denseAfterPlain)
			p.m.drainer.makeDense(t.Context())
			p.work(0)
			p.end("killed")
		}, model.Shift{By: -3, Cause: model.ShiftGap}},
		"truncation": {func(w *world, _ *proc) { w.sources[0].truncate(0) }, model.Shift{By: 3, Cause: model.ShiftTruncated}},
		"other producer, then a crash": {func(w *world, p *proc) {
			w.targets[0].stranger(2)
			p.end("killed")
		}, model.Shift{By: 3, Cause: model.ShiftForeign}},
		"other producer": {func(w *world, _ *proc) { w.targets[0].stranger(2) }, model.Shift{By: 2, Cause: model.ShiftForeign}},
		"other producer, then holes": {func(w *world, p *proc) {
			w.targets[0].stranger(1)
			commit(w, p)
			commit(w, p)
		}, model.Shift{EqualFrom: 6}},
	} {
		for _, denied := range []bool{false, true} {
			t.Run(fmt.Sprint(name, ", markers denied: ", denied), func(t *testing.T) {
				t.Parallel()
				w := preservingWorld(newShared(t), traits{txnWay: denied}, 0)
				t.Cleanup(w.close)
				p := w.opened("a")
				w.sources[0].append(-1, 2)
				p.work(0)
				c.happens(w, p)
				w.sources[0].append(-1, 1)
				w.mustRest(t)
				want := c.want
				if !denied && want.By < 0 && want.By > -model.MaxMarkers {
					want = model.Shift{}
				}
				if got := w.shift(); got != want {
					t.Errorf("shift %+v, want %+v\n%s", got, want, w.story())
				}
			})
		}
	}
}

// The last copies have a leader epoch that is not stored, and the source has lost the first and the last of them.
func TestCase_TopicWithoutIDIsRecognisedByARecordOfTheTail(t *testing.T) {
	t.Parallel()
	w := newWorld(newShared(t), first{}, noFault, traits{uses: uses{noIDs: true}})
	t.Cleanup(w.close)
	s, p := w.sources[0], w.opened("a")
	s.append(-1, 2)
	w.heal()
	s.elect()
	s.append(-1, 4)
	p.work(0)
	p.end("killed")
	s.compact(1, func(r rec) bool { return r.off == 5 })
	s.retain(3)
	w.mustRest(t)
}
