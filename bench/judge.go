package main

import (
	"fmt"
	"slices"
	"strings"
)

// defaultBufferBytes is the default of limits.buffer_bytes.
const defaultBufferBytes = 256 << 20

const floorCheck = "share of the bare loop's speed"

// check compares one measured value with its must.
type check struct {
	Case     string  `json:"case"`
	What     string  `json:"what"`
	Value    float64 `json:"value"`
	Relation string  `json:"relation"`
	Must     float64 `json:"must"`
	Met      bool    `json:"met"`
}

func atLeast(name, what string, value, must float64) check {
	return check{name, what, value, "at least", must, value >= must}
}

func atMost(name, what string, value, must float64) check {
	return check{name, what, value, "at most", must, value <= must}
}

func under(name, what string, value, must float64) check {
	return check{name, what, value, "under", must, value < must}
}

func (c check) String() string {
	return fmt.Sprintf("%s: %s is %s, must be %s %s", c.Case, c.What, number(c.Value), c.Relation, number(c.Must))
}

// judgeThroughput returns the checks that the copiers which ran allow.
func judgeThroughput(c throughputCase, t *throughput) []check {
	if len(t.Copiers[lockstep]) == 0 {
		return nil
	}
	var checks []check
	if len(t.Copiers[mirrorMaker]) > 0 {
		checks = append(checks, atLeast(c.name, "speed ratio", t.Speed, c.speedMust))
	}
	if c.cpuMust > 0 && len(t.Copiers[mirrorMaker]) > 0 {
		checks = append(checks, atLeast(c.name, "CPU ratio", t.CPU, c.cpuMust))
	}
	if c.floorMust > 0 && len(t.Copiers[bareLoop]) > 0 {
		checks = append(checks, atLeast(c.name, floorCheck, t.FloorWall, c.floorMust))
	}
	return append(checks, judgeMemory(c.name, t.peakMB(lockstep), c.dst))
}

func judgeMemory(name string, mb float64, dst route) check {
	limit := 200.0
	if name == caseMasked {
		limit = 300
	}
	if dst.distant() {
		limit = defaultBufferBytes/1e6 + 100
	}
	return under(name, "peak memory in MB", mb, limit)
}

func judgeLive(l *latency) []check {
	d, ok := l.Copiers[lockstep]
	if !ok {
		return nil
	}
	return []check{under(caseLive, "highest lag in ms", d.Max, 1000), judgeMemory(caseLive, d.RSS/1e6, far)}
}

func judgeDelay(l *latency) []check {
	ours, ok := l.Copiers[lockstep]
	if !ok {
		return nil
	}
	checks := []check{atMost(caseDelay, "records that did not arrive", float64(ours.Missing), 0), judgeMemory(caseDelay, ours.RSS/1e6, near)}
	if theirs, ok := l.Copiers[mirrorMaker]; ok {
		checks = append(checks, atMost(caseDelay, "p50 in ms, against MirrorMaker 2's", ours.P50, theirs.P50), atMost(caseDelay, "p99 in ms, against MirrorMaker 2's", ours.P99, theirs.P99))
	}
	return checks
}

func judgeSteady(l *latency) []check {
	const cpuMust = 3
	ours, ok := l.Copiers[lockstep]
	if !ok {
		return nil
	}
	checks := []check{atMost(caseSteady, "records that did not arrive", float64(ours.Missing), 0), judgeMemory(caseSteady, ours.RSS/1e6, near)}
	if theirs, ok := l.Copiers[mirrorMaker]; ok {
		checks = append(checks, atMost(caseSteady, "p99 in ms, against MirrorMaker 2's", ours.P99, theirs.P99),
			atLeast(caseSteady, "CPU ratio", ratio(theirs.cpuPerRecord(), ours.cpuPerRecord()), cpuMust))
	}
	return checks
}

func judgeVerify(all []verification) (checks []check) {
	for _, v := range all {
		if v.CopyRate > 0 {
			checks = append(checks, atLeast(caseVerify, v.Name+", speed against the copy's", v.Rate/v.CopyRate, 1))
		}
		checks = append(checks, under(caseVerify, v.Name+", peak memory in MB", v.RSS/1e6, 200))
	}
	return checks
}

func judgeIdle(i *idle) []check {
	return []check{
		under(caseIdle, "peak memory in MB", i.RSS/1e6, 300),
		under(caseIdle, "CPU in % of a core", i.Cores*100, 5),
		atMost(caseIdle, "seconds until all lanes copy after kill -9", i.Resume, 10),
		under(caseIdle, "first page of the console in ms", i.FirstPage*1000, 200),
		under(caseIdle, "CPU for an open console in % of a core", i.ConsoleCores*100, 2),
	}
}

// verdict returns an error that lists every missed must and failed case, or nil.
func (r *result) verdict() error {
	problems := slices.Clone(r.Failures)
	for _, c := range r.Checks {
		if !c.Met {
			problems = append(problems, c.String())
		}
	}
	if len(problems) == 0 {
		return nil
	}
	return fmt.Errorf("missed:\n  %s", strings.Join(problems, "\n  "))
}
