package main

import (
	"fmt"
	"slices"
	"strings"
)

// defaultBufferBytes is the default of limits.buffer_bytes.
const defaultBufferBytes = 256 << 20

// check compares one measured value with its limit.
type check struct {
	Case     string  `json:"case"`
	What     string  `json:"what"`
	Value    float64 `json:"value"`
	Relation string  `json:"relation"`
	Limit    float64 `json:"must"`
	Met      bool    `json:"met"`
	// Pairs are the ratios of which Value is the median.
	Pairs []float64 `json:"pairs,omitempty"`
}

func atLeast(name, what string, value, limit float64) check {
	return check{Case: name, What: what, Value: value, Relation: "at least", Limit: limit, Met: value >= limit}
}

func atMost(name, what string, value, limit float64) check {
	return check{Case: name, What: what, Value: value, Relation: "at most", Limit: limit, Met: value <= limit}
}

func under(name, what string, value, limit float64) check {
	return check{Case: name, What: what, Value: value, Relation: "under", Limit: limit, Met: value < limit}
}

// figure is a value that is reported, and has no limit.
func figure(name, what string, value float64) check {
	return check{Case: name, What: what, Value: value, Met: true}
}

func (c check) String() string {
	return fmt.Sprintf("%s: %s is %s, expected %s %s", c.Case, c.What, number(c.Value), c.Relation, number(c.Limit))
}

// judgeThroughput returns the checks that the copiers which ran allow.
func judgeThroughput(c throughputCase, t *throughput) []check {
	if len(t.Copiers[lockstep]) == 0 {
		return nil
	}
	return append(t.comparisons().judge(c.name), judgeMemory(c.name, t.peakMB(lockstep), c.dst))
}

func judgeMemory(name string, mb float64, dst route) check {
	limit := 250.0
	if name == caseMasked || name == caseMaskedSmall {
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

// judgeLatency also limits the p99, as a multiple of MirrorMaker 2's. It varies too much for a comparison in pairs.
func judgeLatency(name string, l *latency, p99Limit float64) []check {
	ours, ok := l.Copiers[lockstep]
	if !ok {
		return nil
	}
	checks := append(l.comparisons().judge(name), atMost(name, "records that did not arrive", float64(ours.Missing), 0), judgeMemory(name, ours.RSS/1e6, near))
	if theirs, ok := l.Copiers[mirrorMaker]; ok {
		checks = append(checks, atMost(name, "p99 as a multiple of MirrorMaker 2's", ratio(ours.P99, theirs.P99), p99Limit))
	}
	return checks
}

func judgeVerify(all []verification) (checks []check) {
	for _, v := range all {
		if v.CopyRate > 0 {
			checks = append(checks, atLeast(caseVerify, v.Name+", speed against the copy's", v.Rate/v.CopyRate, 0.7))
		}
		checks = append(checks, under(caseVerify, v.Name+", peak memory in MB", v.RSS/1e6, 200))
	}
	return checks
}

func judgeIdle(i *idle) []check {
	return []check{
		under(caseIdle, "peak memory in MB", i.RSS/1e6, 350),
		under(caseIdle, "CPU in % of a core", i.Cores*100, 5),
		atMost(caseIdle, "seconds until all lanes copy after kill -9", i.Resume, 10),
		under(caseIdle, "first page of the console in ms", i.FirstPage*1000, 200),
		under(caseIdle, "CPU for an open console in % of a core", i.ConsoleCores*100, 2),
	}
}

// verdict returns an error that lists every missed limit and failed case, or nil.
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
