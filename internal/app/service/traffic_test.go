package service

import (
	"slices"
	"testing"
	"time"

	"lockstep/api"
	"lockstep/internal/model"
)

//lockstep:race
func TestTraffic_Rates(t *testing.T) {
	t.Parallel()
	type report struct{ second, records float64 }
	type poll struct {
		second float64
		nodes  map[string]report
	}
	type of = map[string]report
	for name, c := range map[string]struct {
		polls []poll
		want  []float64
	}{
		"steady":                    {[]poll{{0, of{"a": {0, 500}}}, {2, of{"a": {2, 700}}}, {4, of{"a": {4, 900}}}}, []float64{100, 100}},
		"many consoles":             {[]poll{{0, of{"a": {0, 0}}}, {0.1, of{"a": {0.1, 90}}}, {1, of{"a": {1, 100}}}}, []float64{100}},
		"lanes move":                {[]poll{{0, of{"a": {0, 9000}, "b": {0, 0}}}, {2, of{"a": {2, 9100}, "b": {2, 100}}}, {4, of{"a": {4, 9100}, "b": {4, 300}}}}, []float64{100, 100}},
		"reports arrive late":       {[]poll{{1, of{"b": {0.5, 50}}}, {3, of{"b": {3, 300}}}, {4, of{"b": {3, 300}}}, {6, of{"b": {5.5, 550}}}}, []float64{100, 100, 100}},
		"a node restarts":           {[]poll{{0, of{"b": {0, 9000}}}, {2, of{"b": {2, 40}}}}, []float64{20}},
		"a new leader hears of one": {[]poll{{0, of{"a": {0, 0}}}, {2, of{"a": {2, 100}, "b": {2, 9e6}}}, {4, of{"a": {4, 200}, "b": {4, 9e6 + 100}}}}, []float64{100}},
		"a node is lost":            {[]poll{{0, of{"a": {0, 0}, "b": {0, 9000}}}, {2, of{"a": {2, 100}}}}, []float64{50}},
		"the console was closed":    {[]poll{{0, of{"a": {0, 0}}}, {60, of{"a": {60, 9e6}}}, {62, of{"a": {62, 9e6 + 200}}}}, []float64{100}},
	} {
		var tr traffic
		at := func(s float64) time.Time { return time.Unix(1e9, int64(s*1e9)) }
		for _, p := range c.polls {
			copied := make(map[string]model.Copied)
			for id, r := range p.nodes {
				copied[id] = model.Copied{Records: int64(r.records), Bytes: int64(r.records) * 10, At: at(r.second)}
			}
			tr.add(at(p.second), copied, api.RPO{})
		}
		var got []float64
		for _, s := range tr.recent(at(62)) {
			if got = append(got, s.RecordsPerSecond); s.BytesPerSecond != 10*s.RecordsPerSecond {
				t.Errorf("%s: %+v", name, s)
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: rates %v, want %v", name, got, c.want)
		}
	}
}

func TestTraffic_IsBounded(t *testing.T) {
	t.Parallel()
	var tr traffic
	now := time.Now()
	for range 1000 {
		now = now.Add(time.Second)
		tr.add(now, map[string]model.Copied{"": {At: now}}, api.RPO{})
	}
	if got := tr.recent(now); len(got) != trafficSamples || !got[len(got)-1].At.Equal(now) || len(tr.recent(now.Add(time.Hour))) != 0 {
		t.Errorf("%d samples, and %d an hour later", len(got), len(tr.recent(now.Add(time.Hour))))
	}
}
