package main

import (
	"slices"
	"testing"
)

func TestSelectCases(t *testing.T) {
	t.Parallel()
	for pattern, want := range map[string][]string{
		"near-50k|idle": {"near-50k", "idle"},
		"source":        {"source-far-single", "source-far-50k", "capped-source"},
		"":              {"near-50k", "near-zstd", "near-gzip", "near-single", "tls", "replicated", "target-far-single", "rules-masked", "steady"},
		"tcp":           {"tcp-source", "tcp-target"},
		"nothing":       nil,
		"(":             nil,
	} {
		if got, err := selectCases(pattern); !slices.Equal(got, want) || (err == nil) != (want != nil) {
			t.Errorf("%q selects %v, %v; want %v", pattern, got, err, want)
		}
	}
	if all, _ := selectCases("."); slices.ContainsFunc(all, isTCP) || !slices.Contains(all, caseLimits) {
		t.Errorf("all cases are %v", all)
	}
}
