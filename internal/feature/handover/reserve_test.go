package handover

import (
	"slices"
	"strings"
	"testing"
	"time"

	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
)

// inHole returns a partition whose copy ends at offset 100, after a hole that is not filled yet.
func inHole(src Source) Partition {
	return Partition{Topic: "t", Copy: model.Cursor{Src: 100, Dst: 99}, Source: src}
}

func warnings(p *Plan) (reasons []string) {
	for _, f := range p.Findings() {
		if f.Level == model.LevelWarning {
			reasons = append(reasons, f.Reason)
		}
	}
	return reasons
}

func ends(p *Plan) []int64 {
	return xslices.Map(p.Reservations, func(r Reservation) int64 { return r.To })
}

func TestNewPlan_ByWhatIsKnownOfTheSource(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		reserve *int64
		src     Source
		want    int64
		warning string
	}{
		"idle":                   {src: Source{End: 100}, want: 1100},
		"busy and behind":        {src: Source{End: 150, Rate: 500}, want: 5150},
		"cut off for 40 seconds": {src: Source{End: 100, Rate: 100, Unseen: 40 * time.Second}, want: 5100},
		"a clock is ahead":       {src: Source{End: 100, Rate: 500, Unseen: -time.Hour}, want: 5100},
		"too busy":               {src: Source{End: 100, Rate: 90_000}, want: 100_099, warning: "short"},
		"cut off for too long":   {src: Source{End: 100, Rate: 500, Unseen: 5 * time.Minute}, want: 100_099, warning: "short"},
		"idle an hour ago":       {src: Source{End: 100, Unseen: time.Hour}, want: 1100, warning: "unknown"},
		"never measured":         {src: Source{End: 100, Unknown: true}, want: 1100, warning: "unknown"},
		"reachable":              {src: Source{End: 120, Rate: 5, Current: true, Unknown: true}, want: 170},
		"reachable and copied":   {src: Source{End: 100, Rate: 5, Current: true}, want: 100},
		"none":                   {reserve: new(int64(0)), src: Source{End: 100, Rate: 500, Unknown: true}, want: 100},
		"none despite a tail":    {reserve: new(int64(0)), src: Source{End: 150}, want: 100, warning: "short"},
		"chosen":                 {reserve: new(int64(500_000)), src: Source{End: 150, Rate: 1e6, Unknown: true}, want: 500_150},
		"chosen after a backlog": {reserve: new(int64(1)), src: Source{End: 2_000_000}, want: 1_000_099, warning: "short"},
	} {
		p := NewPlan([]Partition{inHole(c.src)}, Options{Reserve: c.reserve})
		if got, warned := ends(p), strings.Join(warnings(p), " "); !slices.Equal(got, []int64{c.want}) || warned != c.warning {
			t.Errorf("%s: ends at %v with warning %q, want %d with %q", name, got, warned, c.want, c.warning)
		}
		if report := p.Doubts(p.Reservations).Report("b", 1, ""); (report.Valid == 1) != (c.warning == "") {
			t.Errorf("%s: the result disagrees with the plan: %+v", name, report)
		}
	}
}

func TestNewPlan_IdlePartitionsLeaveABusyOneItsReserve(t *testing.T) {
	t.Parallel()
	partitions := append(make([]Partition, 200), Partition{Source: Source{Rate: 1000, Unseen: 30 * time.Second}})
	p := NewPlan(partitions, Options{})
	got := ends(p)
	if markers, _ := p.Markers(); got[200] != 40_000 || slices.Min(got) != 300 || markers != perBroker {
		t.Errorf("the busy partition gets %d of %d markers, and an idle one %d", got[200], markers, slices.Min(got))
	}
	if found := p.Findings(); len(found) != 1 || found[0].Level != model.LevelNote || len(found[0].Subjects) != 200 {
		t.Errorf("want a note of the idle partitions, got %+v", found)
	}
}

func TestNewPlan_SharesAShortReserveByRate(t *testing.T) {
	t.Parallel()
	at := func(leader int32, rate float64) Partition {
		return Partition{Leader: leader, Source: Source{Rate: rate, Unseen: 90 * time.Second}}
	}
	p := NewPlan([]Partition{at(1, 3000), at(1, 1000), at(2, 1000)}, Options{})
	if got := ends(p); got[0] < 74_000 || got[1] < 24_000 || got[0]+got[1] != perBroker || got[2] != 100_000 {
		t.Errorf("the reserves end at %v", got)
	}
	if remedy := p.Findings()[0].Remedy; !strings.Contains(remedy, "--reserve 480000, which writes 1,440,000 markers") || !strings.Contains(remedy, "translate") {
		t.Errorf("the remedy is %q", remedy)
	}
}

func TestNewPlan_OneBacklogLeavesTheOthersTheirs(t *testing.T) {
	t.Parallel()
	p := NewPlan([]Partition{{Source: Source{End: 900_000}}, {}, {Source: Source{Rate: 2000}}, {Leader: 2, Source: Source{Rate: 8000}}}, Options{})
	if got, want := ends(p), []int64{79_000, 1000, 20_000, 80_000}; !slices.Equal(got, want) {
		t.Errorf("the reserves end at %v, want %v", got, want)
	}
}

func TestDoubts_NameEveryTopicThatIsNotCovered(t *testing.T) {
	t.Parallel()
	p := NewPlan([]Partition{
		{Topic: "equal"}, {Topic: "below", Shift: model.Shift{By: -5}}, {Topic: "above", Shift: model.Shift{By: 1}}, {Topic: "older", Shift: model.Shift{EqualFrom: 7}},
		{Topic: "new", NoCopy: true}, {Topic: "new and empty", NoCopy: true, Source: Source{Current: true}},
	}, Options{})
	report := p.Doubts(p.Reservations).Report("b", 6, "")
	got := xslices.Map(report.Doubts, func(d model.OffsetsDoubt) string { return string(d.Reason) + ": " + strings.Join(d.Topics, " ") })
	if want := []string{"no_copy: new", "shifted: above below older"}; !slices.Equal(got, want) || report.Valid != 2 {
		t.Errorf("got %q and %d valid topics, want %q and 2", got, report.Valid, want)
	}
}
