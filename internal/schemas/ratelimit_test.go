package schemas

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"lockstep/internal/test/kafkatest"
)

type transport func(*http.Request) (*http.Response, error)

func (f transport) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

// simulate runs a link between two registries with a fake clock.
func simulate(t *testing.T, src, dst http.RoundTripper, test func(t *testing.T, f *fixture)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, "http://source.test", "http://target.test", keeping)
		f.src.http.Transport, f.dst.http.Transport = src, dst
		test(t, f)
	})
}

func fillSubjects(src *kafkatest.Registry, n int) {
	for i := range n {
		src.Register(fmt.Sprintf("prod.t%d-value", i), avro(fmt.Sprint("T", i), nil))
	}
}

func TestSync_BehindARateLimit(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		subjects, mostImporting int
		limit                   kafkatest.RegistryLimit
	}{
		{300, concurrency, kafkatest.RegistryLimit{Reads: 75, Writes: 25}},
		{300, concurrency, kafkatest.RegistryLimit{Reads: 75, Writes: 25, NoHeaders: true}},
		{60, 6, kafkatest.RegistryLimit{Reads: 15, Writes: 5}},
		{60, 6, kafkatest.RegistryLimit{Reads: 15, Writes: 5, NoHeaders: true}},
	} {
		opt := kafkatest.RegistryOptions{Limit: c.limit, Delay: 5 * time.Millisecond}
		src, dst := kafkatest.NewRegistry(t, opt), kafkatest.NewRegistry(t, opt)
		fillSubjects(src, c.subjects)
		var mu sync.Mutex
		most := 0
		dst.Intercept(func(*http.Request) int {
			mu.Lock()
			defer mu.Unlock()
			most = max(most, len(dst.Importing()))
			return 0
		})
		simulate(t, src, dst, func(t *testing.T, f *fixture) {
			began := time.Now()
			f.inSync(c.subjects)
			took, least := time.Since(began), time.Duration(3*c.subjects/c.limit.Writes)*time.Second
			t.Logf("%+v: %s, at most %d subjects in IMPORT mode", c, took, most)
			if left := dst.Importing(); len(left) > 0 || most > c.mostImporting || took > 2*least {
				t.Errorf("%q are left in IMPORT mode; want none, and at most %s", left, 2*least)
			}
		})
	}
}

func TestRateLimit_PausesAllRequestsOfAKind(t *testing.T) {
	t.Parallel()
	src := kafkatest.NewRegistry(t, kafkatest.RegistryOptions{})
	var once sync.Once
	simulate(t, transport(func(r *http.Request) (*http.Response, error) {
		resp, err := src.RoundTrip(r)
		once.Do(func() { resp.StatusCode, resp.Header["Retry-After"] = http.StatusTooManyRequests, []string{"7"} })
		return resp, err
	}), nil, func(t *testing.T, f *fixture) {
		began := time.Now()
		short, cancel := context.WithTimeout(t.Context(), 6*time.Second)
		defer cancel()
		if _, err := f.src.mode(short, ""); !errors.Is(err, errRateLimit) {
			t.Errorf("with too little time: %v", err)
		}
		if err := f.src.restoreMode(t.Context(), "a", modeReadWrite, time.Second); err != nil || time.Since(began) > 0 {
			t.Errorf("a write ended after %s: %v", time.Since(began), err)
		}
		if _, err := f.src.mode(t.Context(), "a"); err != nil || time.Since(began) != 7*time.Second {
			t.Errorf("another read ended after %s: %v", time.Since(began), err)
		}
	})
}

//lockstep:race
func TestRateLimit_ThatNeverEndsIsAnError(t *testing.T) {
	t.Parallel()
	src, dst := registries(t, kafkatest.RegistryOptions{})
	dst.Intercept(func(*http.Request) int { return http.StatusTooManyRequests })
	simulate(t, src, dst, func(t *testing.T, f *fixture) {
		began := time.Now()
		if s := f.Check(t.Context(), f.link, nil); !strings.Contains(s.Error, "rate limit") || time.Since(began) > failoverTimeout {
			t.Errorf("a check after %s: %+v", time.Since(began), s)
		}
		if s := f.pass(); !strings.Contains(s.Error, "rate limit") || time.Since(began) > failoverTimeout+rateLimitTimeout {
			t.Errorf("a sync after %s: %+v", time.Since(began), s)
		}
	})
}

func TestCheck_WaitsForARateLimitButNotForAnOutage(t *testing.T) {
	t.Parallel()
	src, dst := registries(t, kafkatest.RegistryOptions{})
	fillSubjects(src, 1)
	simulate(t, src, dst, func(t *testing.T, f *fixture) {
		began := time.Now()
		src.SetDown(true)
		if s := f.Check(t.Context(), f.link, nil); s.Error == "" || time.Since(began) > 0 {
			t.Errorf("without the source, after %s: %+v", time.Since(began), s)
		}
		src.Intercept(func(*http.Request) int {
			if time.Since(began) < 2*probeTimeout {
				return http.StatusTooManyRequests
			}
			return 0
		})
		if s := f.Check(t.Context(), f.link, nil); s.Error != "" || s.Missing != 1 {
			t.Errorf("behind a rate limit: %+v", s)
		}
	})
}

//lockstep:race
func TestPromote_IsBoundedBehindARateLimit(t *testing.T) {
	t.Parallel()
	src, dst := registries(t, kafkatest.RegistryOptions{Limit: kafkatest.RegistryLimit{Reads: 15, Writes: 5}, Delay: time.Millisecond})
	fillSubjects(src, 100)
	simulate(t, src, dst, func(t *testing.T, f *fixture) {
		began := time.Now()
		missing, err := f.Promote(t.Context(), f.link, nil, true)
		if took := time.Since(began); err != nil || missing == 0 || missing == 100 || took > failoverTimeout+restoreTimeout || len(dst.Importing()) > 0 {
			t.Errorf("after %s, %d versions are missing and %q are in IMPORT mode: %v", took, missing, dst.Importing(), err)
		}
	})
}

//lockstep:race
func TestRequestedDelay(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	for headers, want := range map[string]time.Duration{
		"Retry-After=3":     3 * time.Second,
		"Retry-After=soon":  0,
		"Retry-After=-1":    0,
		"Retry-After=86400": maxRetryAfter,
		"Retry-After=Fri, 02 Jan 2026 03:04:09 GMT":                                    4 * time.Second,
		"Retry-After=Fri, 02 Jan 2026 05:00:09 GMT;Date=Fri, 02 Jan 2026 05:00:00 GMT": 9 * time.Second,
		"X-RateLimit-Remaining=1;X-RateLimit-Reset=2":                                  0,
		"X-RateLimit-Remaining=0;X-RateLimit-Reset=2":                                  2 * time.Second,
		fmt.Sprint("rateLimit-remaining=0;rateLimit-reset=", now.Unix()+5):             5 * time.Second,
	} {
		h := http.Header{}
		for header := range strings.SplitSeq(headers, ";") {
			name, value, _ := strings.Cut(header, "=")
			h.Set(name, value)
		}
		if got := requestedDelay(h, now); got != want {
			t.Errorf("%s: %s, want %s", headers, got, want)
		}
	}
}

func FuzzRequestedDelay(f *testing.F) {
	f.Add("NaN", "Fri, 02 Jan 2026 03:04:05 GMT")
	f.Add("1e999", "")
	f.Fuzz(func(t *testing.T, after, date string) {
		if d := requestedDelay(http.Header{"Retry-After": {after}, "Date": {date}}, time.Now()); d < 0 || d > maxRetryAfter {
			t.Errorf("a delay of %s", d)
		}
	})
}
