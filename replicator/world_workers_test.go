package replicator

import (
	"os"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"

	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

// Several workers of one owner share the lanes of a world. Who assigns the lanes is the world: it gives a lane to another
// worker without telling the one that had it, as if that one were cut off, or it waits until that one has let the lane go.

// worldWorkers is how many there are at most.
const worldWorkers = 3

// mine returns the assignments that the process has received.
func (p *proc) mine() (as []Assignment) {
	all := p.w.assignments()
	if !p.w.traits.workers {
		return all
	}
	for i, a := range all {
		a.Epoch = p.told[i]
		if a.Epoch > 0 {
			if p.w.fault == faultNoRank {
				a.Epoch = 1 << 40
			}
			as = append(as, a)
		}
	}
	return as
}

// departs reports whether lanes of the process are leaving it.
func (p *proc) departs() bool { return p.w.traits.workers && p.has("spawned") }

// depart lets lanes that leave do so for a while.
func (p *proc) depart() {
	for range 20 {
		for _, t := range slices.Clone(p.tasks) {
			if t.name == "spawned" && p.alive && slices.Contains(p.tasks, t) {
				p.resume(t, orderGo)
				p.w.settleLater()
			}
		}
	}
}

// assign gives a lane to a worker, at once.
func (w *world) assign(i int, p *proc) {
	w.given[i]++
	w.holders[i] = p
	p.told[i] = w.given[i]
	w.logf("%s gets lane %d by assignment %d", p.name, i, w.given[i])
	if p.owned && !p.draining {
		p.m.Offer(p.mine())
		p.pump()
	}
}

// stepReassign gives a lane to another worker.
func (w *world) stepReassign() {
	p, ok := w.pickProc(func(p *proc) bool { return !p.failover && !p.draining })
	i := w.pickLane()
	was := w.holders[i]
	if !ok || was == p && w.choose.pick(3) > 0 {
		return
	}
	if was == nil || !was.alive || was == p || w.choose.pick(2) == 0 {
		w.assign(i, p) // the previous worker is not notified
		return
	}
	busy := slices.ContainsFunc([]string{"flush", "finish", "trim", "plan"}, was.has) // which would wait for each other, and this is one thread
	if !owns(was) || was.draining || was.frozen || busy || was.departs() {
		return
	}
	w.logf("%s is to let lane %d go, for %s", was.name, i, p.name)
	epoch := was.told[i]
	was.told[i] = 0
	was.m.Depart([]model.Lane{w.targets[i].lane}, func(model.Lane) {
		if p.alive && !p.draining && w.given[i] == epoch {
			w.later = append(w.later, func() { // not while a task of the other one runs
				if p.alive && w.given[i] == epoch {
					w.assign(i, p)
				}
			})
		}
	})
	was.pump()
}

// stepWorker starts another process of the owner.
func (w *world) stepWorker() {
	if w.stopped || len(slices.DeleteFunc(w.alive(true), func(p *proc) bool { return p.failover })) >= worldWorkers {
		return
	}
	w.startProc("a")
}

// gather assigns all lanes to one live worker. The others must learn of that from the state topic.
func (w *world) gather() {
	if s := w.survivor; s == nil || !s.alive || s.draining {
		w.survivor = nil
		for _, p := range w.alive(false) {
			if !p.failover && !p.draining {
				w.survivor = p
			}
		}
		if w.survivor == nil {
			w.survivor = w.runWorker("a")
		}
	}
	for i := range w.exist {
		if w.holders[i] != w.survivor || w.survivor.told[i] != w.given[i] {
			w.assign(i, w.survivor)
		}
	}
	for _, p := range w.alive(false) {
		for i := range w.exist {
			if l := p.lane(i); l != nil {
				l.m.noticeOtherWorker(l, p.view)
				p.pump()
			}
		}
	}
}

// restlessWorkers says what is still to happen: one worker has copied everything, and the others have given up their lanes.
func (w *world) restlessWorkers(ps []*proc) string {
	if w.survivor == nil || !w.survivor.alive || !owns(w.survivor) {
		return "nobody has all lanes"
	}
	for _, p := range ps {
		if p == w.survivor {
			continue
		}
		if len(p.tasks) > 0 {
			return p.name + " has a task " + p.tasks[0].name + " in " + p.tasks[0].at
		}
		for i := range w.exist {
			mine := w.survivor.lane(i) // if it has stopped, it stored no opening that would displace other workers
			if l := p.lane(i); l != nil && (l.phase.open() || l.phase == phaseOpening || len(l.send.inflight) > 0) && (mine == nil || mine.state != model.StateStopped) {
				return p.name + " has not given up lane " + l.id.String() + ": " + string(l.state)
			}
		}
	}
	return w.restlessAt(w.survivor)
}

// workersTraits are a run's traits with several workers in it.
func workersTraits(c chooser, n uint64) traits {
	t := traitsOf(c, n)
	t.workers, t.aged = true, false
	t.settle()
	return t
}

// TestWorld_WorkersOfOneOwner has several workers of one owner in every run. Some receive no new assignments, but still reach
// the brokers. LOCKSTEP_WORLD_SEED selects a single run.
func TestWorld_WorkersOfOneOwner(t *testing.T) {
	kafkatest.NoRace(t)
	t.Parallel()
	runWorkers(t, 1, 1000)
}

// TestWorld_WorkersOfOneOwnerInManyRuns makes more runs.
func TestWorld_WorkersOfOneOwnerInManyRuns(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	runWorkers(t, 1001, min(manyRuns(), 19_000))
}

// A worker that does not give way takes the lane back, and so does the other one, for ever.
func TestWorld_FindsWorkersThatDoNotGiveWay(t *testing.T) {
	kafkatest.NoRace(t)
	t.Parallel()
	sh := newShared(t)
	for seed := range uint64(5000) {
		c := newSeeded(seed)
		if why := live(newWorld(sh, c, faultNoRank, workersTraits(c, seed))); why != "" {
			t.Logf("found after %d runs: %s", seed+1, why)
			return
		}
	}
	t.Errorf("%q was put in, and 5000 runs did not find it", faultNoRank)
}

func runWorkers(t *testing.T, first, runs uint64) {
	t.Helper()
	if s, err := strconv.ParseUint(os.Getenv("LOCKSTEP_WORLD_SEED"), 10, 64); err == nil {
		first, runs = s, 1
	}
	sh := newShared(t)
	var next, failed atomic.Uint64
	var wg sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		wg.Go(func() {
			for i := next.Add(1) - 1; i < runs && failed.Load() < 5; i = next.Add(1) - 1 {
				seed := first + i
				c := newSeeded(seed)
				if why := live(newWorld(sh, c, noFault, workersTraits(c, seed))); why != "" {
					failed.Add(1)
					c = newSeeded(seed)
					t.Errorf("LOCKSTEP_WORLD_SEED=%d: %s\n%s", seed, why, retold(newWorld(sh, c, noFault, workersTraits(c, seed))))
				}
			}
		})
	}
	wg.Wait()
	t.Logf("%d runs from seed %d on", min(next.Load(), runs), first)
}
