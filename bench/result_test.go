package main

import (
	"encoding/xml"
	"strings"
	"testing"
)

func TestMedian(t *testing.T) {
	t.Parallel()
	if a, b, c := median(nil), median([]float64{3, 1, 2}), median([]float64{4, 1}); a != 0 || b != 2 || c != 2.5 {
		t.Errorf("medians %v %v %v", a, b, c)
	}
}

func TestDelays_Quantiles(t *testing.T) {
	t.Parallel()
	var ms []float64
	for i := range 1000 {
		ms = append(ms, float64(999-i))
	}
	if d := newDelays(ms); d.P50 != 500 || d.P99 != 990 || d.Max != 999 || d.Samples != 1000 {
		t.Errorf("%+v", d)
	}
}

// runsAt returns runs of 1,000 records at the given rates, each with the same CPU time per record and peak memory.
func runsAt(microseconds, mb float64, rates ...float64) []run {
	var out []run
	for _, rate := range rates {
		out = append(out, run{Records: 1000, Wall: 1000 / rate, cost: cost{CPU: microseconds / 1000}, RSS: mb * 1e6})
	}
	return out
}

func resultOf(c throughputCase, copiers map[copier][]run) *result {
	r, t := newResult(3), &throughput{Name: c.name, Title: c.title, Copiers: copiers}
	t.setRatios(c)
	r.addThroughput(c, t)
	return r
}

func TestResult_ReportsRatiosOfMedians(t *testing.T) {
	t.Parallel()
	c := throughputCase{name: "x", title: "a < b", speedAim: 5}
	r := resultOf(c, map[copier][]run{lockstep: runsAt(2, 50, 1, 8000, 1e6), mirrorMaker: runsAt(20, 900, 2000, 2000, 10)})
	text := strings.Join(strings.Fields(r.markdown()), " ")
	for _, row := range []string{"| a < b | 8,000 | 2,000 | – | 4 | 5 |", "| a < b | 2 | 20 | 10 | 50 | 900 |"} {
		if !strings.Contains(text, row) {
			t.Errorf("no row %q in\n%s", row, r.markdown())
		}
	}
	if err := xml.Unmarshal([]byte(r.chart()), new(struct{})); err != nil || !strings.Contains(r.chart(), ">4×<") {
		t.Errorf("chart: %v\n%s", err, r.chart())
	}
}
