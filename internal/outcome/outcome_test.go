package outcome

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"lockstep/internal/model"
	"lockstep/offsetsync"
)

// logs returns a partition whose source offsets 0 to 9 are copied to 0 to 9, and 10 to 19 to 40 to 49. Another producer wrote 29 records
// and a marker between them.
func logs(t *testing.T) Partition {
	t.Helper()
	m := offsetsync.NewMap(0, 0)
	for _, s := range []model.Span{{N: 10}, {Src: 10, Dst: 40, N: 10}} {
		if err := m.Append(s); err != nil {
			t.Fatal(err)
		}
	}
	return Partition{Map: m, Differences: []model.Difference{{Side: model.SideTarget, Reason: model.DiffersByProducer, From: 10, To: 40, RecordsTo: 39,
		Tally: model.Tally{Records: 29, Count: model.CountExact}}}}
}

func TestOf(t *testing.T) {
	t.Parallel()
	read := func(from, to int64) func(*Partition, *Offsets) {
		return func(_ *Partition, g *Offsets) { g.Past = g.Past.WithRead(from, to) }
	}
	is := func(side model.Side, why model.DifferenceReason, earlier bool) func(*Partition, *Offsets) {
		return func(p *Partition, _ *Offsets) {
			d := &p.Differences[0]
			d.Side, d.Reason, d.Earlier = side, why, earlier
		}
	}
	jumped := func(p *Partition, g *Offsets) { p.Differences, g.Past.Jump = nil, model.OffsetRange{From: 4, To: 12} }
	for name, c := range map[string]struct {
		source, target int64
		change         func(*Partition, *Offsets)
		want           string // skips, repeats and the best offset
	}{
		"in sync before the records":     {5, 5, nil, "0 exact, 0, 5"},
		"in sync past them":              {15, 45, nil, "29 exact, 0, 10"},
		"ahead":                          {5, 8, nil, "3 exact, 0, 5"},
		"ahead and past them":            {5, 45, nil, "39 exact, 0, 5"},
		"behind":                         {8, 5, nil, "0 exact, 3, 8"},
		"rewound before them":            {15, 10, nil, "0 exact, 5, 10"},
		"rewound into them":              {15, 20, nil, "10 at_most, 5, 10"},
		"without an offset":              {5, -1, nil, "15 exact, 0, 5"},
		"it has read them":               {15, 45, read(0, 40), "0 exact, 0, 45"},
		"it has read all but the marker": {15, 45, read(0, 39), "0 exact, 0, 45"},
		"it has read some":               {15, 45, read(0, 30), "9 at_most, 0, 30"},
		"a member has read ahead": {5, 45, func(_ *Partition, g *Offsets) { g.ByMember, g.Past = true, g.Past.WithRead(5, 45) },
			"0 exact, 0, 45"},
		"a test has read ahead":                {5, 8, func(_ *Partition, g *Offsets) { g.ByMember, g.Past.Visit = true, Visit{}.Seen(4, 8).Seen(5, 8) }, "3 at_most, 0, 5"},
		"an application has moved and stopped": {5, 8, func(_ *Partition, g *Offsets) { g.ByMember, g.Past.Visit = true, Visit{}.Seen(5, 7).Seen(5, 8) }, "0 exact, 0, 8"},
		"a member started past them": {12, 45, func(_ *Partition, g *Offsets) { g.ByMember, g.Past = true, g.Past.WithRead(42, 45) },
			"29 exact, 0, 10"},
		"retention has deleted them": {15, 45, func(p *Partition, _ *Offsets) { p.TargetStart = 39 }, "0 exact, 0, 45"},
		"a jump":                     {15, 45, jumped, "8 at_most, 0, 4"},
		"rewound before a jump":      {15, 4, jumped, "0 exact, 3, 4"},
		"a kept tail":                {15, 45, is(model.SideTarget, model.DiffersByTail, true), "29 exact, 0, 10"},
		"a mismatch that has copies too": {15, 45, func(p *Partition, _ *Offsets) {
			p.Differences = []model.Difference{{Side: model.SideTarget, Reason: model.DiffersByMismatch, From: 8, To: 42, Tally: model.Tally{Records: 34, Count: model.CountAtMost}}}
		}, "30 at_most, 0, 8"},
		"changed copies": {15, 45, func(p *Partition, _ *Offsets) {
			p.Differences = []model.Difference{{Side: model.SideTarget, Reason: model.DiffersByMismatch, From: 2, To: 6, Tally: model.Tally{Records: 4, Count: model.CountAtMost}}}
		}, "0 exact, 0, 45"},
		"unchecked offsets":               {15, 45, is(model.SideTarget, model.DiffersUnchecked, false), "0 exact, 0, 45"},
		"the source has withdrawn them":   {15, 45, is(model.SideTarget, model.DiffersByTruncation, false), "0 exact, 0, 45"},
		"history of a log it never read":  {15, 45, is(model.SideTarget, model.DiffersBeforeStart, true), "0 exact, 0, 45"},
		"lag":                             {5, 5, is(model.SideSource, model.DiffersByLag, false), "0 exact, 0, 5"},
		"the loss of this failover":       {5, 5, is(model.SideSource, model.DiffersByTail, false), "0 exact, 0, 5"},
		"an earlier tail on the source":   {5, 5, is(model.SideSource, model.DiffersByTail, true), "29 exact, 0, 5"},
		"an earlier tail that it is past": {39, 50, is(model.SideSource, model.DiffersByTail, true), "0 exact, 0, 50"},
	} {
		p := logs(t)
		g := p.At(c.source, c.target)
		if c.change != nil {
			c.change(&p, &g)
		}
		o := p.Of(g)
		if got := fmt.Sprintf("%d %s, %d, %d", o.Skips().Records, o.Skips().Count, o.Repeats(), o.Best); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
		if (o.Cause() == "") != (o.Skips().Records+o.Repeats() == 0) {
			t.Errorf("%s: the cause is %q", name, o.Cause())
		}
	}
}

// A random mirror has copies, markers and other producers' records. A consumer is played record by record.
func TestOf_AgreesWithAConsumer(t *testing.T) {
	t.Parallel()
	for seed := range uint64(2000) {
		r := rand.New(rand.NewPCG(seed, 0))
		p := Partition{Map: offsetsync.NewMap(0, 0)}
		sourceOf := make(map[int64]int64) // by the target offsets of records; -1 for another producer's
		var src, dst int64
		for ; dst < 30; dst++ {
			switch r.IntN(6) {
			case 0:
				sourceOf[dst] = -1
				p.Differences = append(p.Differences, model.Difference{Side: model.SideTarget, Reason: model.DiffersByProducer, From: dst, To: dst + 1,
					Tally: model.Tally{Records: 1, Count: model.CountExact}})
			case 1: // a marker
			default:
				src += r.Int64N(2)
				if err := p.Map.Append(model.Span{Src: src, Dst: dst, N: 1}); err != nil {
					t.Fatal(err)
				}
				sourceOf[dst] = src
				src++
			}
		}
		g := p.At(r.Int64N(src+1), r.Int64N(dst+1))
		g.Past = g.Past.WithRead(r.Int64N(dst), r.Int64N(dst))
		play := func(target int64) (skips, repeats int64) {
			for at, from := range sourceOf {
				done := from >= 0 && from < g.Source || from < 0 && len(g.Past.unread(at, at+1)) == 0
				if at < target && !done {
					skips++
				} else if at >= target && done && from >= 0 {
					repeats++
				}
			}
			return skips, repeats
		}
		o := p.Of(g)
		if skips, repeats := play(g.Target); o.Skips().Records != skips || o.Repeats() != repeats {
			t.Fatalf("seed %d: %+v gives %+v, and a consumer skips %d and repeats %d", seed, g, o, skips, repeats)
		}
		if skips, _ := play(o.Best); skips > 0 {
			t.Fatalf("seed %d: a consumer skips %d at the best offset %d", seed, skips, o.Best)
		}
	}
}

func TestPast_WithRead(t *testing.T) {
	t.Parallel()
	first := Past{}.WithRead(0, 5).WithRead(10, 20)
	for want, got := range map[string]Past{
		"[{0 5} {10 20}]":                 first.WithRead(7, 7),
		"[{0 20}]":                        first.WithRead(5, 10),
		"[{0 5} {8 25}]":                  first.WithRead(8, 25),
		"[{0 5} {10 12}]":                 first.Below(12),
		"[{0 5} {30 31} {40 41} {50 51}]": first.WithRead(30, 31).WithRead(40, 41).WithRead(50, 51),
	} {
		if fmt.Sprint(got.Read) != want {
			t.Errorf("%v, want %s", got.Read, want)
		}
	}
}
