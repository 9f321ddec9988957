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
	w := earlierReleaseWorld(t)
	s := w.sources[0]
	p := w.opened("a")
	s.append(-1, 1)
	p.copy(0, 1)
	p.end("crash before the cursor was stored")
	s.append(-1, 2)
	s.truncate(1)
	s.elect()                                    // the epoch before is not in this log, so its leader may have had other records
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
//
//lockstep:race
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
	p.start("trim", p.m.recorder.trim)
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

// A process crashes before it has stored its cursor, the source elects a leader that has every record, and that leader's cleaner
// removes the last copied ones. Nothing was truncated, so there is no gap, and a replica that still has them is not copied again.
func TestCase_CleanElectionAndCompactionAfterACrash(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		electedBefore, electionsAfter int
		compactedFrom                 int64
	}{
		"the only new epoch starts after the copy":   {electionsAfter: 1, compactedFrom: 1},
		"the copy has a record of the current epoch": {electedBefore: 2, compactedFrom: 3},
		"a record of the last batch is left":         {electionsAfter: 2, compactedFrom: 4},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := earlierReleaseWorld(t)
			s, p := w.sources[0], w.opened("a")
			s.append(-1, 1)
			p.copy(0, 1)
			p.flushed()
			for range c.electedBefore {
				s.elect()
			}
			s.append(-1, 2)
			s.append(-1, 2)
			p.copy(0, 2)
			p.end("crash before the cursor was stored")
			for range c.electionsAfter {
				s.elect()
			}
			s.append(-1, 1)
			s.aside = s.replica()
			for _, i := range []int{2, 1} {
				s.compact(i, func(r rec) bool { return r.off >= c.compactedFrom })
			}
			w.opened("a")
			s.swap()
			w.mustRest(t)
			w.orphansAre(t)
			for _, tr := range w.truths {
				if len(tr.landed) != 1 {
					t.Fatalf("source record %d was copied %d times\n%s", tr.off, len(tr.landed), w.story())
				}
			}
		})
	}
}
