package api

import (
	"net/http"
	"testing"
	"time"
)

func TestPreferredWait_ReadsTheHeader(t *testing.T) {
	t.Parallel()
	for header, want := range map[string]time.Duration{
		"":                         time.Minute,
		"wait=10":                  10 * time.Second,
		"respond-async, Wait = 10": 10 * time.Second,
		"wait=3600":                time.Minute,
		"wait=0":                   time.Minute,
		"wait=-1":                  time.Minute,
		"wait=soon":                time.Minute,
		"wait=99999999999999999":   time.Minute,
		"other=10":                 time.Minute,
	} {
		if got := preferredWait(&http.Request{Header: http.Header{"Prefer": {header}}}, time.Minute); got != want {
			t.Errorf("Prefer: %s gives %s, want %s", header, got, want)
		}
	}
}
