package replicator

import (
	"slices"
	"testing"

	"lockstep/internal/model"
)

// A transaction whose marker an unclean election lost can end the other way on the new leader. Records that the lane skipped as
// aborted are then missing, and no gap names them. Every other record is copied. The README names this limit.
func TestCase_TransactionAbortedOnOneReplicaAndCommittedOnTheOther(t *testing.T) {
	t.Parallel()
	w := calmWorld(t)
	s := w.sources[0]
	s.append(1, 2)
	s.append(-1, 2)
	s.finish(1, true)
	s.truncate(4) // without the marker
	s.finish(1, false)
	s.append(-1, 1)
	w.opened("a").copyAll(t)
	s.swap()
	s.append(-1, 1)
	w.mustRest(t)
	var missing []int64
	for _, tr := range w.truths {
		if tr.committed && !tr.cut && len(tr.landed) == 0 {
			missing = append(missing, tr.off)
		}
	}
	if !slices.Equal(missing, []int64{0, 1}) {
		t.Fatalf("source records %v are missing, want those of the transaction\n%s", missing, w.story())
	}
}

// The leader's cleaner has removed a record when a recovery compares both logs, so the recovery records it as being on the target
// only. A replica that still has it is elected before that gap is stored. The record is copied again, and the gap names the first copy.
func TestCase_UncleanedReplicaLeadsWhileAGapIsStored(t *testing.T) {
	t.Parallel()
	w := calmWorld(t)
	s := w.sources[0]
	p := w.opened("a")
	s.append(-1, 1)
	p.copy(0, 1)
	p.end("crash before the cursor was stored")
	s.append(-1, 2)
	s.truncate(1)
	s.compact(0, func(rec) bool { return true }) // on this replica alone
	p = w.runWorker("a")
	p.finishTask("own")
	p.runTo(t, "enter", "read source")
	p.runTo(t, "enter", "state write")
	s.swap()
	p.finishTask("enter")
	w.mustRest(t)
	w.orphansAre(t, model.Gap{From: 0, To: 1, DstFrom: 0, DstTo: 1})
	if n := len(w.truths[0].landed); n != 2 {
		t.Fatalf("the record was copied %d times\n%s", n, w.story())
	}
}

// The source loses records whose copies the target has deleted, and whose entries the state topic no longer has. Neither cluster has
// them, so there is no gap to record; the new leader's records are copied from where the logs differ.
func TestCase_SourceLosesWhatTheTargetHasDeleted(t *testing.T) {
	t.Parallel()
	w := calmWorld(t)
	s, target := w.sources[0], w.targets[0]
	s.append(-1, 2)
	s.truncate(0)
	s.append(-1, 3)
	p := w.opened("a")
	p.copyAll(t)
	p = w.restarted(t, p)
	target.deleteTo(target.end)
	p.start("trim", p.m.trim)
	p.finishTask("trim")
	s.swap()
	w.mustRest(t)
	w.orphansAre(t)
	for _, tr := range w.truths {
		if len(tr.landed) != 1 {
			t.Fatalf("source record %d was copied %d times\n%s", tr.off, len(tr.landed), w.story())
		}
	}
}
