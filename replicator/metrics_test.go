package replicator

import (
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"

	"lockstep/internal/model"
)

// A link that is held as a whole shows in the metrics, also when it has no lanes.
//
//lockstep:race
func TestCollector_ShowsWhatHoldsALink(t *testing.T) {
	t.Parallel()
	reg := prometheus.NewRegistry()
	reg.MustRegister(NewCollector(true, func() []LinkStatus {
		return []LinkStatus{{Link: "works"}, {Link: "held", Reason: model.ReasonSuperseded}}
	}))
	families, err := reg.Gather()
	if err != nil {
		t.Fatal(err)
	}
	got := make(map[string]float64)
	for _, f := range families {
		if f.GetName() != "lockstep_link_held" {
			continue
		}
		for _, m := range f.GetMetric() {
			name := ""
			for _, l := range m.GetLabel() {
				name += l.GetValue() + " "
			}
			got[name] = m.GetGauge().GetValue()
		}
	}
	if len(got) != 2 || got["works  "] != 0 || got["held superseded "] != 1 {
		t.Errorf("lockstep_link_held is %v", got)
	}
}

// If the source's end offset is unknown, so is the lane's lag. It must not appear as 0, in a series or in a sum.
func TestCollector_UnknownLagIsNotZero(t *testing.T) {
	t.Parallel()
	deaf := model.LaneStatus{Lane: model.Lane{Topic: "deaf"}, State: model.StateRetrying, SrcStart: -1, SrcStable: -1, SrcEnd: -1, Readable: -1}
	hears := model.LaneStatus{Lane: model.Lane{Topic: "hears"}, State: model.StateCopying, SrcStable: 9, SrcEnd: 9, Readable: 9}
	gone := model.LaneStatus{Lane: model.Lane{Topic: "gone"}, State: model.StateClosed, SrcStart: -1, SrcStable: -1, SrcEnd: -1, Readable: -1}
	for name, c := range map[string]struct {
		perLane bool
		lanes   []model.LaneStatus
		lags    []float64
		unknown float64
	}{
		"by lane":      {true, []model.LaneStatus{deaf, hears, gone}, []float64{9}, 1},
		"by link":      {false, []model.LaneStatus{deaf, hears, gone}, []float64{9}, 1},
		"none by link": {false, []model.LaneStatus{deaf}, nil, 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			reg := prometheus.NewRegistry()
			reg.MustRegister(NewCollector(c.perLane, func() []LinkStatus { return []LinkStatus{{Link: "dr", Lanes: c.lanes}} }))
			families, err := reg.Gather()
			if err != nil {
				t.Fatal(err)
			}
			var lags []float64
			unknown := -1.0
			for _, f := range families {
				for _, m := range f.GetMetric() {
					switch f.GetName() {
					case "lockstep_lane_lag_records":
						lags = append(lags, m.GetGauge().GetValue())
					case "lockstep_lanes_lag_unknown":
						unknown = m.GetGauge().GetValue()
					}
				}
			}
			if !slices.Equal(lags, c.lags) || unknown != c.unknown {
				t.Errorf("lags %v, %v unknown; want %v, %v", lags, unknown, c.lags, c.unknown)
			}
		})
	}
}

//lockstep:race
func TestCollector_RoundTripsAndBottlenecks(t *testing.T) {
	t.Parallel()
	limited := func(limit model.Limit) model.LaneStatus {
		return model.LaneStatus{State: model.StateCopying, Bottleneck: model.Bottleneck{Limit: limit}}
	}
	reg := prometheus.NewRegistry()
	reg.MustRegister(NewCollector(false, func() []LinkStatus {
		return []LinkStatus{
			{Link: "dr", SourceRoundTrip: time.Millisecond, TargetRoundTrip: 70 * time.Millisecond,
				Lanes: []model.LaneStatus{limited(model.LimitCPU), limited(model.LimitQuota), limited(model.LimitCPU), limited("")}},
			{Link: "half", TargetRoundTrip: time.Second},
			{Link: "new"},
		}
	}))
	families, err := reg.Gather()
	if err != nil {
		t.Fatal(err)
	}
	got := make(map[string]float64)
	for _, f := range families {
		if f.GetName() != roundTripMetric && f.GetName() != bottleneckMetric {
			continue
		}
		for _, m := range f.GetMetric() {
			series := f.GetName()
			for _, l := range m.GetLabel() {
				series += " " + l.GetName() + "=" + l.GetValue()
			}
			got[series] = m.GetGauge().GetValue()
		}
	}
	want := map[string]float64{
		"lockstep_round_trip_seconds link=dr side=source":   0.001,
		"lockstep_round_trip_seconds link=dr side=target":   0.07,
		"lockstep_round_trip_seconds link=half side=target": 1,
		"lockstep_lanes_limited limit=cpu link=dr":          2,
		"lockstep_lanes_limited limit=quota link=dr":        1,
	}
	if d := cmp.Diff(want, got); d != "" {
		t.Error(d)
	}
}

// A series that outlived its link would keep an alert firing.
func TestMetrics_ForgetDropsEverySeriesOfALink(t *testing.T) {
	t.Parallel()
	reg := prometheus.NewRegistry()
	m := NewMetrics(reg)
	m.openTxn.WithLabelValues("dr").Set(1000)
	for _, c := range []*prometheus.CounterVec{m.gapRecords, m.sourceGone, m.truncations, m.orphans, m.rebuilt} {
		c.WithLabelValues("dr").Inc()
	}
	m.Forget("dr")
	if left, err := reg.Gather(); err != nil || len(left) > 0 {
		t.Errorf("left: %v, %v", left, err)
	}
}
