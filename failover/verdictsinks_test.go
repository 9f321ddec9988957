package failover

import (
	"errors"
	"testing"

	"lockstep/internal/feature/handover"
	"lockstep/internal/model"
)

func TestHarmsByTopic_OfRecordsThatAreNotCopied(t *testing.T) {
	t.Parallel()
	reserve := func(o handover.Options, src handover.Source) *handover.Plan {
		return handover.NewPlan([]handover.Partition{{Topic: "orders", Source: src}}, o)
	}
	for name, c := range map[string]struct {
		behind, down bool
		plan         *handover.Plan
		want         offsetHarm
	}{
		"complete":            {want: harmNone},
		"behind":              {behind: true, want: harmKnown},
		"the source is down":  {down: true, want: harmPossible},
		"reserved":            {behind: true, plan: reserve(handover.Options{}, handover.Source{}), want: harmReserved},
		"markers are refused": {behind: true, plan: reserve(handover.Options{Refused: true}, handover.Source{}), want: harmKnown},
		"no reserve":          {down: true, plan: reserve(handover.Options{Reserve: new(int64(0))}, handover.Source{}), want: harmPossible},
		"a short reserve":     {behind: true, plan: reserve(handover.Options{}, handover.Source{End: 1e7}), want: harmKnown},
	} {
		complete := func(l *Lane) { l.Readable = 90 }
		p := Picture{Lanes: []Lane{lane("orders", 0, complete), lane("orders", 1, complete)}, handOver: c.plan}
		if c.behind {
			p.Lanes[0].Readable = 100
		}
		if c.down {
			p.Source = errors.New("down")
		}
		for planned, want := range map[bool]offsetHarm{true: harmNone, false: c.want} {
			if got := harmsByTopic(&p, model.FailoverOptions{Planned: planned}, nil)["orders"]; got != want {
				t.Errorf("%s, planned %t: got %d, want %d", name, planned, got, want)
			}
		}
	}
}
