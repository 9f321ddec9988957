package apiview

import (
	"slices"

	"lockstep/api"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
	"lockstep/offsetsync"
)

// Lanes returns the API's form of lanes.
func Lanes(ss []model.LaneStatus) []api.Lane {
	return AppendLanes(make([]api.Lane, 0, len(ss)), ss)
}

// AppendLanes appends the API's form of lanes to out.
func AppendLanes(out []api.Lane, ss []model.LaneStatus) []api.Lane {
	out = slices.Grow(out, len(ss))
	for i := range ss {
		out = append(out, api.NewLane(ss[i]))
	}
	return out
}

// LaneDetail adds to a lane what the state topic says of it.
func LaneDetail(a api.Lane, view *offsetsync.View) api.LaneDetail {
	d := api.LaneDetail{Lane: a, Gaps: []api.Gap{}, SourceLeaderEpoch: -1}
	st, ok := view.Lane(model.Lane{Link: a.Link, Topic: a.Topic, Partition: a.Partition})
	if !ok {
		return d
	}
	d.SourceTopicID, d.TargetTopicID = st.Opening.Identity.Src.String(), st.Opening.Identity.Dst.String()
	d.SourceLeaderEpoch, d.Count, d.Spans = st.Cursor.SrcEpoch, st.Cursor.Count, st.Map.Len()
	d.Gaps = xslices.Map(st.Gaps, api.NewGap)
	return d
}

// Gaps returns all recorded gaps. One that has been repaired has no remedy.
func Gaps(view *offsetsync.View) []api.Gap {
	all, current := view.Gaps(), xslices.SetOf(view.CurrentGaps())
	out := make([]api.Gap, len(all))
	for i, g := range all {
		if out[i] = api.NewGap(g); !current[g] {
			out[i].Remedy = ""
		}
	}
	return out
}
