package verify

import (
	"testing"

	"lockstep/internal/model"
	"lockstep/offsetsync"
)

//lockstep:race
func TestStoreForeign_CountsEachRecordOnce(t *testing.T) {
	t.Parallel()
	p, _ := openedState(t)
	found := func(from, to int64) {
		p.check(p.StoreForeign(t.Context(), map[model.Lane]model.Foreign{storedLane: {From: from, To: to, Records: to - from}}))
	}
	found(10, 20)
	found(10, 25) // by the next process
	found(40, 45)
	if p.wantRecords(20, 0); len(p.Mismatches()) != 1 {
		t.Errorf("stored: %v", p.Mismatches())
	}
	p.acknowledgeAll()
	found(40, 47)
	p.wantRecords(2, 20)
	p.open(func(o *offsetsync.Opening) { o.Term.Owner, o.Origin.Dst = offsetsync.FailbackOwner, 50 })
	p.wantRecords(0, 0)
}

// The gap has no count of records, like those that the first release stored.
//
//lockstep:race
func TestHole_CountsWhileTheSourceCanFillIt(t *testing.T) {
	t.Parallel()
	p, _ := openedState(t)
	starts := make(map[model.Lane]int64)
	p.SourceStarts = func() map[model.Lane]int64 { return starts }
	p.check(offsetsync.NewStore(p.log, p.view, "test").Gap(t.Context(), model.Gap{Lane: storedLane, From: 10, To: 100, Reason: "missing: the adopted copy lacks records of this range"}))
	p.open(func(o *offsetsync.Opening) { o.Adoption = &offsetsync.Adoption{} })
	p.wantRecords(90, 0)
	p.acknowledgeAll()
	p.store(Options{}, readRange(0, 200, Finding{Kind: Missing, Source: Range{10, 100}, Records: 90}))
	p.open(func(*offsetsync.Opening) {})
	p.wantRecords(0, 90)
	starts[storedLane] = 100
	p.wantRecords(0, 0)
	starts[storedLane] = 0
	p.open(func(o *offsetsync.Opening) { o.Anew = true })
	p.wantRecords(0, 0)
}
