package replicator

import (
	"context"
	"slices"
	"testing"

	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

// endClean is the part of a failover that writes no marker. It returns the lanes that are left to seal.
func (p *proc) endClean(ctx context.Context, t model.Term, lanes []Shutting) ([]Shutting, error) {
	open := slices.DeleteFunc(slices.Clone(lanes), func(l Shutting) bool {
		st, _ := p.view.Lane(l.Lane)
		return Ended(st) || st.Clean && p.w.fault == faultCleanEndAlone
	})
	rest, err := EndClean(ctx, p.m.dst, p.m.store, p.view, t, open)
	for _, l := range lanes {
		if x := p.w.targetOf(l.Part); err == nil && !slices.Contains(rest, l) {
			x.shut, x.unmarked = true, true
		}
	}
	return rest, err
}

// stoppedCleanly is a world whose lane has copied three records and stopped cleanly. The source has two more.
func stoppedCleanly(t *testing.T) *world {
	t.Helper()
	w := calmWorld(t)
	w.sources[0].append(-1, 3)
	p := w.opened("a")
	p.copy(0, 1)
	w.replicate()
	p.drain()
	w.after()
	p.finishTask("finish")
	w.after()
	w.sources[0].append(-1, 2)
	return w
}

// advance lets a task make n calls, and reports whether it has more to make.
func (p *proc) advance(name string, n int) bool {
	i := slices.IndexFunc(p.tasks, func(x *task) bool { return x.name == name })
	return i >= 0 && p.advanceTask(p.tasks[i], n)
}

func (p *proc) advanceTask(x *task, n int) bool {
	for ; n > 0 && slices.Contains(p.tasks, x); n-- {
		p.resume(x, orderGo)
	}
	return slices.Contains(p.tasks, x)
}

// lateOpenings freezes a starting node before each of its calls, and wakes it before each call of a failover and after the last.
// It returns how often the lane was ended with and without a marker, and the first broken promise.
func lateOpenings(t *testing.T, owner string, f fault) (marked, unmarked int, failure string) {
	t.Helper()
	for frozenAt, opening := 0, true; opening; frozenAt++ {
		for wakesAt, failing := 0, true; failing; wakesAt++ {
			w := stoppedCleanly(t)
			w.fault = f
			node := w.runWorker(owner)
			node.finishTask("own")
			opening = node.advance("enter", frozenAt)
			failover := w.runFailover()
			failing = failover.advance("failover", wakesAt)
			node.finishTask("enter")
			failover.finishTask("failover")
			node.copy(0, 1)
			if w.heal(); w.failure == "" {
				w.judge()
			}
			switch {
			case w.failure != "":
				return marked, unmarked, w.failure
			case w.targets[0].end == 3:
				unmarked++
			default:
				marked++
			}
		}
	}
	return marked, unmarked, ""
}

func TestWorld_LateOpeningAfterACleanEnd(t *testing.T) {
	kafkatest.NoRace(t)
	t.Parallel()
	for name, owner := range map[string]string{"in the same term": "a", "of another owner, who seals first": "b"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			marked, unmarked, failure := lateOpenings(t, owner, noFault)
			t.Logf("%d orders of events ended with a marker, %d without", marked, unmarked)
			if failure != "" || marked == 0 || unmarked == 0 {
				t.Errorf("want both kinds, and no broken promise: %s", failure)
			}
			if _, _, failure := lateOpenings(t, owner, faultCleanEndAlone); failure == "" {
				t.Error("a clean end alone was enough, so no opening came late")
			}
		})
	}
}
