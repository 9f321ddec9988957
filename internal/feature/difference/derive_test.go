package difference

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/google/go-cmp/cmp"

	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
	"lockstep/offsetsync"
)

// copied returns a lane that has copied spans, and is at the end of the last.
func copied(t *testing.T, spans ...model.Span) Lane {
	t.Helper()
	m := offsetsync.NewMap(spans[0].Src, spans[0].Dst)
	for _, s := range spans {
		if err := m.Append(s); err != nil {
			t.Fatal(err)
		}
	}
	src, dst := m.End()
	return Lane{Lane: model.Lane{Topic: "orders"}, State: offsetsync.LaneState{Opening: offsetsync.Opening{N: 1}, Map: m, Cursor: model.Cursor{Src: src, Dst: dst}}}
}

func describe(l List) []string {
	return xslices.Map(l, func(d model.Difference) string {
		return fmt.Sprintf("%s %s %d-%d: %s", d.Side, d.Reason, d.From, d.To, phrase.Records(d.Tally))
	})
}

func exactly(side model.Side, reason model.DifferenceReason, from, to, records int64) model.Difference {
	return model.Difference{Side: side, Reason: reason, From: from, To: to, Tally: model.Tally{Records: records, Count: model.CountExact}}
}

func TestAll_ListsEachWayToBeOnOneSide(t *testing.T) {
	t.Parallel()
	whole := []model.Span{{Src: 0, Dst: 0, N: 100}}
	sourceHole := []model.Span{{Src: 0, Dst: 0, N: 40}, {Src: 50, Dst: 40, N: 50}}
	targetHole := []model.Span{{Src: 0, Dst: 0, N: 40}, {Src: 40, Dst: 70, N: 60}}
	found := func(list ...model.Difference) func() map[model.Lane]List {
		return func() map[model.Lane]List { return map[model.Lane]List{{Topic: "orders"}: list} }
	}
	for name, c := range map[string]struct {
		spans  []model.Span
		change func(*Lane)
		want   []string
	}{
		"a complete copy": {whole, func(l *Lane) { l.DstEnd = 100 }, nil},
		"lag":             {whole, func(l *Lane) { l.Uncopied = model.OffsetRange{From: 100, To: 104} }, []string{"source lag 100-104: up to 4 records"}},
		"a failover": {whole, func(l *Lane) {
			l.Ended, l.Uncopied, l.DstEnd, l.Estimate = true, model.OffsetRange{From: 100, To: 104}, 107, new(model.Tally)
		},
			[]string{"source tail 100-104: about 4 records", "target since_failover 100-107: up to 7 records"}},
		"a cut": {sourceHole, func(l *Lane) { l.State.Gaps = []model.Gap{{From: 40, To: 50, Records: 8, Reason: model.GapLeftOut}} },
			[]string{"source left_out 40-50: 8 records"}},
		"a skip that retention has reached": {sourceHole, func(l *Lane) { l.SrcStart, l.State.Gaps = 47, []model.Gap{{From: 40, To: 50, Reason: "skipped: bad"}} },
			[]string{"source skipped 47-50: up to 3 records"}},
		"a skip that was copied since": {whole, func(l *Lane) { l.State.Gaps = []model.Gap{{From: 40, To: 50, Reason: "skipped: bad"}} }, nil},
		"a gap by retention":           {sourceHole, func(l *Lane) { l.State.Gaps = []model.Gap{{From: 40, To: 50, Reason: model.GapRetention}} }, nil},
		"a hole in an adopted copy": {sourceHole, func(l *Lane) {
			l.State.Opening.Adoption, l.State.Gaps = &offsetsync.Adoption{To: 90}, []model.Gap{{From: 40, To: 50, Records: 10, Reason: model.GapMissing}}
		}, []string{"source missing 40-50: 10 records"}},
		"a late start after other records": {[]model.Span{{Src: 500, Dst: 20, N: 10}}, func(l *Lane) { l.SrcStart = 100 },
			[]string{"source before_start 100-500: up to 400 records", "target before_start 0-20: up to 20 records"}},
		"deleted copies":                   {whole, func(l *Lane) { l.DstStart = 30 }, []string{"source copy_deleted 0-30: up to 30 records"}},
		"the mirror's own retention":       {whole, func(l *Lane) { l.DstStart, l.Expires = 30, true }, nil},
		"the source's retention":           {whole, func(l *Lane) { l.SrcStart = 30 }, nil},
		"a producer that no node has seen": {targetHole, func(*Lane) {}, []string{"target unchecked 0-130: up to 30 records"}},
		"a known producer": {targetHole, func(l *Lane) { l.found = found(exactly(model.SideTarget, model.DiffersByMismatch, 40, 70, 30)) },
			[]string{"target other_producer 40-70: up to 30 records"}},
		"findings that count a range together": {targetHole, func(l *Lane) {
			l.found = found(exactly(model.SideTarget, model.DiffersByMismatch, 40, 70, 29), exactly(model.SideTarget, model.DiffersByMismatch, 45, 46, 1))
		}, []string{"target other_producer 40-70: up to 30 records"}},
		"a changed record": {whole, func(l *Lane) { l.found = found(exactly(model.SideTarget, model.DiffersByMismatch, 7, 8, 1)) },
			[]string{"target mismatch 7-8: 1 record"}},
		"a recorded truncation": {targetHole, func(l *Lane) {
			l.State.Gaps = []model.Gap{{From: 40, To: 70, DstFrom: 40, DstTo: 70, Reason: "source_truncated"}}
		},
			[]string{"target source_truncated 40-70: up to 30 records"}},
		"a truncation that stopped the lane": {whole, func(l *Lane) { l.Common = new(int64(60)) }, []string{"target source_truncated 60-100: up to 40 records"}},
		"a deleted source":                   {whole, func(l *Lane) { l.SrcGone, l.DstStart = true, 10 }, []string{"target source_deleted 10-100: up to 90 records"}},
		"a recreated mirror": {whole, func(l *Lane) { l.DstGone, l.DstEnd = true, 5 },
			[]string{"source copy_deleted 0-100: up to 100 records", "target unchecked 0-5: up to 5 records"}},
		"a kept tail": {targetHole, func(l *Lane) {
			l.State.Turned = model.Cursor{Src: 40, Dst: 70}
			l.carried = &carried{List: List{exactly(model.SideTarget, model.DiffersByTail, 40, 70, 28)}}
		}, []string{"target tail 40-70: 28 records"}},
		"a tail that an earlier release kept": {targetHole, func(l *Lane) { l.State.Turned = model.Cursor{Src: 40, Dst: 70} },
			[]string{"target unknown 0-70: up to 30 records"}},
		"a rebuild whose deletion was forgotten": {[]model.Span{{Src: 0, Dst: 50, N: 10}}, func(l *Lane) { l.State.Opening.EmptiedBelow = 50 }, nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := copied(t, c.spans...)
			c.change(&l)
			if got := describe(l.All()); len(got)+len(c.want) > 0 && !cmp.Equal(c.want, got) {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestAll_CoversEachOffsetOnce(t *testing.T) {
	t.Parallel()
	for seed := range uint64(200) {
		rnd, wanted := rand.New(rand.NewPCG(seed, 1)), make(map[int64]bool)
		var candidates List
		for range 1 + rnd.IntN(30) {
			from := rnd.Int64N(200)
			d := Lane{}.between(model.SideTarget, model.DiffersByProducer, from, from+1+rnd.Int64N(15))
			candidates = append(candidates, d)
			for offset := d.From; offset < d.To; offset++ {
				wanted[offset] = true
			}
		}
		list := Lane{}.kept(candidates)
		for _, l := range []List{list, list.Bounded()} {
			for i, d := range l {
				if i > 0 && d.From < l[i-1].To {
					t.Fatalf("seed %d: %q overlap", seed, describe(l))
				}
			}
			if got := l.Sum().Records; got != int64(len(wanted)) {
				t.Fatalf("seed %d: %d records in %q, want %d", seed, got, describe(l), len(wanted))
			}
		}
	}
}

func TestBounded_MergesNeighboursAndKeepsTheCount(t *testing.T) {
	t.Parallel()
	kept := exactly(model.SideTarget, model.DiffersByTail, 0, 10, 10)
	kept.Saved = "tail.jsonl"
	list := List{exactly(model.SideSource, model.DiffersBySkip, 3, 4, 1), kept}
	for i := range int64(1000) {
		list = append(list, exactly(model.SideTarget, model.DiffersByProducer, 10+3*i, 12+3*i, 2))
	}
	got := list.Bounded()
	if len(got) != 1+maxPerSide || got.Sum() != list.Sum() || got[1] != kept || got[len(got)-1].To != list[len(list)-1].To {
		t.Errorf("got %q", describe(got))
	}
}

func TestPastCopies_SkipsRunsThatOnlyTheSourceBreaks(t *testing.T) {
	t.Parallel()
	var spans []model.Span
	for i := range int64(1000) {
		spans = append(spans, model.Span{Src: 3 * i, Dst: 2 * i, N: 2})
	}
	l := copied(t, append(spans, model.Span{Src: 3000, Dst: 2005, N: 10})...)
	d := l.between(model.SideTarget, model.DiffersUnchecked, 0, 2015)
	for from, want := range map[int64]int64{0: 2000, 1999: 2000, 2003: 2003, 2005: 2015} {
		if got := l.pastCopies(d, from); got != want {
			t.Errorf("from %d: got %d, want %d", from, got, want)
		}
	}
}
