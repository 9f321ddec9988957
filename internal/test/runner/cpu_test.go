package main

import (
	"strings"
	"testing"
	"time"
)

func TestCPUSeconds_SumTheProcessAndItsChildren(t *testing.T) {
	t.Parallel()
	for stat, want := range map[string]float64{"41 (a) b.test) S 40 41 41 0 -1 4194304 900 7 3 1 100 50 200 25 20 0 6 0 1234 99\n": 3.75, "": 0} {
		if got := cpuSeconds(stat); got != want {
			t.Errorf("%q: got %v, want %v", stat, got, want)
		}
	}
}

func TestCosts_ListPackagesAndPhasesByTheirCPUSeconds(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	r := newReport(&out, false)
	for name, seconds := range map[string][2]float64{"waits": {2, 30}, "computes": {9, 5}, "small": {0.4, 1}} {
		r.addPackageCPU(name, seconds[0])
		r.pass(testID{dir: name}, "", seconds[1])
	}
	r.addCPU("test", 12*time.Second)
	r.addCPU("lint", time.Second)
	r.addCPU("lint", 2*time.Second)
	r.printCosts()
	wantAll(t, out.String(), "    9.0     5.0  computes\n    2.0    30.0  waits\nSlowest tests", "   15.0     0.0  all\n   12.0     0.0  test\n    3.0     0.0  lint\n")
}
