package ui

import (
	"strings"
	"testing"
	"time"
)

//lockstep:race
func TestMeter_RateAndTimeLeft(t *testing.T) {
	t.Parallel()
	lanes := func(second int64) Work {
		return Work{Label: "4 lanes", Unit: "records", Done: 1000 * second, Total: 100_000, Bytes: second << 20, Continuous: true}
	}
	var m meter
	t0 := time.Unix(1000, 0)
	m.line(lanes(0), t0)
	var line string
	for i := int64(1); i <= 40; i++ {
		line = m.line(lanes(i), t0.Add(time.Duration(i)*time.Second))
	}
	for _, want := range []string{"4 lanes", "40,000 records (40 %)", "1.0 MiB/s", "1,000/s", "1m0s left"} {
		if !strings.Contains(line, want) {
			t.Errorf("%q lacks %q", line, want)
		}
	}
	if line := m.line(lanes(100), t0.Add(time.Minute)); line != "" {
		t.Errorf("caught up, and still shows %q", line)
	}
}

func TestMeter_StartsAgainWithEachStep(t *testing.T) {
	t.Parallel()
	var m meter
	for second, c := range []struct {
		work Work
		want string
	}{
		{Work{Label: "quiet"}, "quiet  0s"},
		{Work{Label: "quiet"}, "quiet  1s"},
		{Work{Label: "export", Unit: "records", Total: 1000}, "export  0 records (0 %)  ? left"},
		{Work{Label: "export", Unit: "records", Done: 250, Total: 1000}, "export  250 records (25 %)  250/s  3s left"},
	} {
		if got := m.line(c.work, time.Unix(int64(1000+second), 0)); got != c.want {
			t.Errorf("%q, want %q", got, c.want)
		}
	}
}
