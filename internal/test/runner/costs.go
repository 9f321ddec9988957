package main

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"
)

// costs has the seconds that each package, test and phase took, and the CPU seconds of packages and phases.
type costs struct {
	packages, tests, phases map[string]float64
	packageCPU, phaseCPU    map[string]float64
}

func newCosts() costs {
	return costs{map[string]float64{}, map[string]float64{}, map[string]float64{}, map[string]float64{}, map[string]float64{}}
}

// allPhases is the name of the whole run.
const allPhases = "all"

func (r *report) timed(phase string, run func()) time.Duration {
	began := time.Now()
	run()
	took := time.Since(began)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.costs.phases[phase] = took.Seconds()
	return took
}

func (r *report) addCPU(phase string, used time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.costs.phaseCPU[phase] += used.Seconds()
	r.costs.phaseCPU[allPhases] += used.Seconds()
}

func (r *report) cpuOf(phase string) float64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.costs.phaseCPU[phase]
}

func (r *report) addPackageCPU(name string, seconds float64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.costs.packageCPU[name] += seconds
}

// printCosts and the other methods that print a summary are called when all phases have ended.
func (r *report) printCosts() {
	c := r.costs
	r.writeLine("Slowest packages: CPU seconds and seconds. Those with less than a CPU second are left out.")
	for _, name := range highestFirst(c.packageCPU) {
		if c.packageCPU[name] >= 1 {
			r.writeLine(fmt.Sprintf("%7.1f %7.1f  %s", c.packageCPU[name], c.packages[name], name))
		}
	}
	r.writeLine("Slowest tests: seconds")
	for _, name := range highestFirst(c.tests)[:min(20, len(c.tests))] {
		r.writeLine(fmt.Sprintf("%7.1f  %s", c.tests[name], name))
	}
	r.writeLine("Phases: CPU seconds with compiling and linking, and seconds. Some run beside each other.")
	for _, name := range highestFirst(c.phaseCPU) {
		r.writeLine(fmt.Sprintf("%7.1f %7.1f  %s", c.phaseCPU[name], c.phases[name], name))
	}
}

func highestFirst(seconds map[string]float64) []string {
	return slices.SortedFunc(maps.Keys(seconds), func(a, b string) int { return cmp.Or(cmp.Compare(seconds[b], seconds[a]), cmp.Compare(a, b)) })
}
