package checkpoint

import "testing"

//lockstep:race
func TestSyncer_RemedyFollowsTheCommitter(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.sides.put("src", "billing", 500)
	r.pass()
	r.sides.put("dst", "billing", 700)
	r.passes()
	if s := r.wants("billing", StateMovedOnTarget, 700); s.Remedy(s.State, "dr") == ReadAheadRemedy {
		t.Fatal("a reset counts as a consumer's commit")
	}
	r.sides.putIn("dst", "billing", map[Key]Committed{orders: {Offset: 700, LeaderEpoch: 3}})
	r.passes()
	s := r.wants("billing", StateMovedOnTarget, 700)
	if got := s.Remedy(s.State, "dr"); got != ReadAheadRemedy {
		t.Errorf("after a consumer's commit the remedy is %q", got)
	}
}

func TestSyncer_FollowsARepairInTheNextPass(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.sides.put("src", "billing", 500)
	r.pass()
	for range 2 { // one of two passes in a row may be the group's turn anyway
		r.sides.put("dst", "billing", 700)
		r.passes()
		row := r.wants("billing", StateMovedOnTarget, 700).Rows[0]
		row.Base.At, row.Save = r.sides.now, true
		r.sides.put("dst", "billing", row.Translated)
		if err := r.store.Save(t.Context(), []Row{row}); err != nil {
			t.Fatal(err)
		}
		r.pass()
		r.wants("billing", StateSynced, row.Translated)
	}
}

func TestPassCache_PublishesAChangedFlag(t *testing.T) {
	t.Parallel()
	for _, want := range []Row{{Blocked: true}, {Unmapped: true}} {
		c := newPassCache()
		c.put("billing", []Row{{}})
		c.allRows()
		c.put("billing", []Row{want})
		if got := c.allRows()[0]; got.Blocked != want.Blocked || got.Unmapped != want.Unmapped {
			t.Errorf("got %#v, want %#v", got, want)
		}
	}
}
