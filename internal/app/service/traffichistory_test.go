package service

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"lockstep/api"
)

//lockstep:race
func TestTrafficHistory_MeanRatesAndHighestLag(t *testing.T) {
	t.Parallel()
	at := func(second int64, rate float64, lag int64) api.Traffic {
		return api.Traffic{At: time.Unix(6e8+second, 0), RecordsPerSecond: rate, BytesPerSecond: 10 * rate, LagRecords: api.Known(lag), LagSeconds: api.Seconds(float64(lag))}
	}
	var h trafficHistory
	for range 2 { // each pass offers the recent samples again
		for _, s := range []api.Traffic{at(10, 100, 3), at(12, 700, 9), at(20, 0, -1), at(60, 5, -1), at(70, 15, -1), at(600, 1, 0)} {
			h.add(s)
		}
	}
	if d := cmp.Diff([]api.Traffic{at(0, 120, 9), at(60, 10, -1), at(600, 1, 0)}, h.entries, cmp.Transformer("rounded", rounded)); d != "" {
		t.Errorf("-want +got\n%s", d)
	}
	if h.expire(at(30, 0, 0).At.Add(24 * time.Hour)); len(h.entries) != 2 {
		t.Errorf("a day later: %+v", h.entries)
	}
}
