package logscan

import (
	"testing"

	"lockstep/internal/model"
)

func TestExcuses(t *testing.T) {
	t.Parallel()
	e := Excuses{AdoptedTo: 4, Turned: model.Cursor{Src: 6, Dst: 8}, Gaps: []model.Gap{
		{From: 2, To: 3, DstFrom: 2, DstTo: 3}, {From: 10, To: 12, DstFrom: 20, DstTo: 21},
		{From: 13, To: 14, Reason: model.GapMissing}, {From: 14, To: 15, Reason: model.GapTombstones},
	}}
	strict := e
	strict.ReportRepairable = true
	for offset, want := range map[int64][3]Excuse{ // on the source, there with ReportRepairable, and on the target
		2:  {InGap, InGap, InGap},
		3:  {FailedOver, FailedOver, Adopted},
		4:  {FailedOver, FailedOver, FailedOver},
		6:  {Unexcused, Unexcused, FailedOver},
		8:  {},
		11: {InGap, InGap, Unexcused},
		12: {},
		13: {InGap, Unexcused, Unexcused},
		14: {InGap, Unexcused, Unexcused},
		20: {Unexcused, Unexcused, InGap},
		21: {},
	} {
		if got := [3]Excuse{e.OnSource(offset), strict.OnSource(offset), e.OnTarget(offset)}; got != want {
			t.Errorf("offset %d: %v, want %v", offset, got, want)
		}
	}
}
