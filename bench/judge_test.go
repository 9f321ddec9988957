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

func TestJudge_Memory(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		dst    route
		ours   []run
		missed string
	}{
		"met":                 {near, runsAt(1, 249, 300), ""},
		"memory in one round": {near, append(runsAt(1, 100, 300, 300), runsAt(1, 250, 300)...), "peak memory"},
		"far target's buffer": {far, runsAt(1, 368, 300), ""},
		"TLS is near":         {encrypted, runsAt(1, 250, 300), "peak memory"},
		"more than that":      {capped, runsAt(1, 369, 300), "peak memory"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			wantMissed(t, resultOf(throughputCase{name: "x", dst: tc.dst}, map[copier][]run{lockstep: tc.ours, mirrorMaker: runsAt(20, 1500, 100)}), tc.missed)
		})
	}
}

func TestJudge_NoRatioWithoutThePreviousRelease(t *testing.T) {
	t.Parallel()
	wantMissed(t, resultOf(throughputCases()[0], map[copier][]run{lockstep: runsAt(1, 100, 1)}), "")
}

func TestJudge_OtherCases(t *testing.T) {
	t.Parallel()
	beside := func(ours delays) *latency {
		l := &latency{Copiers: map[copier]delays{}, Rounds: map[copier][]delays{}}
		ours.Records = 100
		l.add(lockstep, ours)
		l.add(previous, delays{P50: 3, Records: 200, cost: cost{CPU: 6, BrokerCPU: 4}})
		l.add(mirrorMaker, delays{P99: 10})
		return l
	}
	judgeSteady := func(l *latency) []check { return judgeLatency(caseSteady, l, 1) }
	for _, tc := range []struct {
		checks []check
		missed string
	}{
		{judgeLive(beside(delays{Max: 999})), ""},
		{judgeLive(beside(delays{Max: 1000})), "lag"},
		{judgeSteady(beside(delays{P50: 3.2, P99: 10, cost: cost{CPU: 3.2, BrokerCPU: 2.1}})), ""},
		{judgeSteady(beside(delays{P50: 3.4})), "p50"},
		{judgeSteady(beside(delays{P99: 11})), "p99"},
		{judgeSteady(beside(delays{cost: cost{CPU: 3.4}})), "steady: CPU"},
		{judgeSteady(beside(delays{cost: cost{BrokerCPU: 2.3}})), "the brokers' CPU"},
		{judgeSteady(beside(delays{Missing: 1})), "did not arrive"},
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
