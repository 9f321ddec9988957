package validate

import (
	"context"

	"lockstep/internal/app/service/standby"
	"lockstep/internal/model"
	"lockstep/internal/schemas"
	"lockstep/offsetsync"
	"lockstep/replicator"
)

// recreatedByName adds a finding for each topic that has no id and was recreated on either cluster. states are lanes that
// nothing else stops.
func (c *mirrorCheck) recreatedByName(ctx context.Context, states []offsetsync.LaneState) {
	set, _ := schemas.OpenRules(c.cfg, c.link) // without them, changed copies are not compared
	var mirrors, sources []offsetsync.LaneState
	var copies []replicator.Copy
	for _, st := range states {
		if st.Opening.Identity.Dst.IsZero() {
			mirrors = append(mirrors, st)
		}
		if st.Opening.Identity.Src.IsZero() {
			sources, copies = append(sources, st), append(copies, replicator.CopyOf(st.Opening.Lane, st).Under(set))
		}
	}
	ctx, cancel := context.WithTimeout(ctx, standby.RequestTimeout)
	defer cancel()
	reported := make(map[string]bool)
	report := func(states []offsetsync.LaneState, reason model.Reason, comparisons []replicator.Comparison) {
		for i, got := range comparisons {
			switch id := states[i].Opening.Lane; {
			case reported[id.Topic]:
			case got.Recreated != "":
				c.stops(id, reason, got.Recreated)
				reported[id.Topic] = true
			case got.Err != nil:
				c.add(c.what, resultWarning, "not checked whether topic "+id.Topic+" was recreated: "+got.Err.Error(), "")
				reported[id.Topic] = true
			}
		}
	}
	report(mirrors, model.ReasonTargetLost, replicator.CompareMirrors(ctx, c.pair.dst, c.view.Terms(), mirrors))
	report(sources, model.ReasonRecreated, replicator.CompareSources(ctx, c.pair.src, c.pair.dst, copies))
}
