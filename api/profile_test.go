package api

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"runtime/pprof"
	"testing"
)

//lockstep:race
func TestProfile_IsOfThisNodeAndBounded(t *testing.T) {
	t.Parallel()
	forwarded := func(http.Handler) http.Handler {
		return http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { t.Errorf("%s was forwarded to the leader", r.URL) })
	}
	h := Handler(newFake(), nil, nil, forwarded)
	for path, want := range map[string]int{"goroutine": 200, "goroutine?debug=2": 200, "heap": 200, "cmdline": 404, "trace": 404,
		"cpu?seconds=0": 400, "cpu?seconds=31": 400, "cpu?seconds=soon": 400} {
		got := ask(t, h, http.MethodGet, "/api/v1/profiles/"+path, "")
		if got.Code != want {
			t.Errorf("%s: status %d, want %d", path, got.Code, want)
		}
		if _, err := gzip.NewReader(got.Body); want == 200 && err != nil {
			t.Errorf("%s is not in the binary format: %v", path, err)
		}
	}
	if _, pattern := http.DefaultServeMux.Handler(httptest.NewRequest(http.MethodGet, "/debug/pprof/cmdline", nil)); pattern != "" {
		t.Errorf("the default mux serves %s", pattern)
	}
}

// Not parallel: a process has one CPU profiler.
//
//lockstep:race
func TestProfile_CPUIsOneAtATimeAndEndsWithItsRequest(t *testing.T) {
	h := Handler(newFake(), nil, nil)
	if err := pprof.StartCPUProfile(io.Discard); err != nil {
		t.Fatal(err)
	}
	second := ask(t, h, http.MethodGet, "/api/v1/profiles/cpu", "")
	pprof.StopCPUProfile()
	if second.Code != http.StatusConflict {
		t.Errorf("beside another profile: status %d: %s", second.Code, second.Body)
	}
	gone, cancel := context.WithCancel(t.Context())
	cancel()
	for range 2 { // the second starts only if the first has stopped the profiler
		if err := profileCPU(gone, new(bytes.Buffer), "30"); !errors.Is(err, context.Canceled) {
			t.Errorf("without a client: %v", err)
		}
	}
}
