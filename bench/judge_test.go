package main

import (
	"fmt"
	"strings"
	"testing"

	"lockstep/config"
)

// wantMissed checks that the verdict names exactly one miss, or none when want is empty.
func wantMissed(t *testing.T, r *result, want string) {
	t.Helper()
	err := r.verdict()
	if want == "" && err != nil || want != "" && (err == nil || !strings.Contains(err.Error(), want) || strings.Count(err.Error(), "\n") != 1) {
		t.Errorf("verdict %v; want it to miss %q", err, want)
	}
}

func TestJudge_Throughput(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		dst    route
		ours   []run
		floor  float64
		missed string
	}{
		"all met":             {near, runsAt(1, 249, 300), 300, ""},
		"too slow":            {near, runsAt(1, 100, 240), 240, "speed ratio is 2.4"},
		"too much CPU":        {near, runsAt(2.1, 100, 300), 300, "CPU ratio"},
		"behind the loop":     {near, runsAt(1, 100, 300), 340, "bare loop"},
		"memory in one round": {near, append(runsAt(1, 100, 300, 300), runsAt(1, 250, 300)...), 300, "peak memory"},
		"far target's buffer": {far, runsAt(1, 368, 300), 300, ""},
		"TLS is near":         {encrypted, runsAt(1, 250, 300), 300, "peak memory"},
		"more than that":      {capped, runsAt(1, 369, 300), 300, "peak memory"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := throughputCase{name: "x", dst: tc.dst, speedLimit: 2.5, speedAim: 4, cpuLimit: 10, floorLimit: 0.9}
			wantMissed(t, resultOf(c, map[copier][]run{lockstep: tc.ours, mirrorMaker: runsAt(20, 1500, 100), bareLoop: runsAt(1, 30, tc.floor)}), tc.missed)
		})
	}
}

func TestJudge_NoRatioWithoutMirrorMaker(t *testing.T) {
	t.Parallel()
	wantMissed(t, resultOf(throughputCases()[0], map[copier][]run{lockstep: runsAt(1, 100, 1)}), "")
}

func TestJudge_OtherCases(t *testing.T) {
	t.Parallel()
	beside := func(ours delays) *latency {
		l := &latency{Copiers: map[copier]delays{}, Rounds: map[copier][]delays{}}
		ours.Records = 100
		l.add(lockstep, ours)
		l.add(mirrorMaker, delays{P50: 3, P99: 10, Records: 200, cost: cost{CPU: 6, SourceCPU: 2, BrokerCPU: 4}})
		return l
	}
	judgeDelay := func(l *latency) []check { return judgeLatency(caseDelay, l, ratioLimits{p50: 1, p99: 1}) }
	judgeSteady := func(l *latency) []check {
		return judgeLatency(caseSteady, l, ratioLimits{p99: 1, cpu: recordCost{copier: 1.0 / 3, source: 1, brokers: 1}})
	}
	for _, tc := range []struct {
		checks []check
		missed string
	}{
		{judgeLive(beside(delays{Max: 999})), ""},
		{judgeLive(beside(delays{Max: 1000})), "lag"},
		{judgeDelay(beside(delays{P50: 3, P99: 10})), ""},
		{judgeDelay(beside(delays{P50: 3.1, P99: 10})), "p50"},
		{judgeDelay(beside(delays{P50: 3, P99: 11})), "p99"},
		{judgeDelay(beside(delays{Missing: 1})), "did not arrive"},
		{judgeSteady(beside(delays{P50: 9, P99: 10, cost: cost{CPU: 0.99}})), ""},
		{judgeSteady(beside(delays{P99: 11, cost: cost{CPU: 0.5}})), "p99"},
		{judgeSteady(beside(delays{cost: cost{CPU: 1.01}})), "Lockstep's CPU"},
		{judgeSteady(beside(delays{cost: cost{SourceCPU: 1.01, BrokerCPU: 2}})), "the source's CPU"},
		{judgeSteady(beside(delays{cost: cost{SourceCPU: 1, BrokerCPU: 2.01}})), "both clusters' CPU"},
		{judgeSteady(beside(delays{cost: cost{CPU: 0.5}, Missing: 1})), "did not arrive"},
		{judgeIdle(&idle{RSS: 349e6, Cores: 0.049, Resume: 10}), ""},
		{judgeIdle(&idle{RSS: 350e6}), "memory"},
		{judgeIdle(&idle{Cores: 0.05}), "CPU"},
		{judgeIdle(&idle{Resume: 10.1}), "kill -9"},
		{judgeIdle(&idle{FirstPage: 0.199, ConsoleCores: 0.019}), ""},
		{judgeIdle(&idle{FirstPage: 0.2}), "first page"},
		{judgeIdle(&idle{ConsoleCores: 0.02}), "open console"},
	} {
		wantMissed(t, &result{Checks: tc.checks}, tc.missed)
	}
	wantMissed(t, &result{Failures: []string{"x: broken copy"}}, "broken copy")
}

func TestJudge_BufferIsTheProductsDefault(t *testing.T) {
	t.Parallel()
	c, err := config.Load(config.Source{Text: fmt.Appendf(nil, lockstepYAML, plainCluster("127.0.0.1:1"), plainCluster("127.0.0.1:2"), t.TempDir(), "run1", "x", "run1.")})
	if err != nil {
		t.Fatal(err)
	}
	if c.Limits.BufferBytes != defaultBufferBytes {
		t.Errorf("limits.buffer_bytes is %d by default, the memory check assumes %d", c.Limits.BufferBytes, defaultBufferBytes)
	}
}
