package schemas

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"lockstep/internal/base/pause"
	"lockstep/internal/test/kafkatest"
)

//lockstep:race
func TestSync_LeavesNoSubjectInImportMode(t *testing.T) {
	t.Parallel()
	for _, by := range []string{"next sync", "failover"} {
		src, dst := registries(t, kafkatest.RegistryOptions{})
		src.Register("prod.a-value", avro("A", nil))
		dst.Intercept(func(r *http.Request) int {
			if r.Method == http.MethodDelete {
				return http.StatusBadGateway
			}
			return 0
		})
		simulate(t, src, dst, func(t *testing.T, f *fixture) {
			if s := f.pass(); !strings.Contains(s.Error, `end the IMPORT mode of "dr.a-value"`) {
				t.Fatalf("status %+v, want an error that names the subject", s)
			}
			wantBody(t, dst.RegistryClient, "/mode/dr.a-value", `{"mode":"IMPORT"}`)
			dst.Intercept(nil)
			src.SetDown(true)
			f.restart()
			f.src.http.Transport, f.dst.http.Transport = src, dst
			if by == "next sync" {
				f.pass()
			} else if _, err := f.Promote(t.Context(), f.link, nil, false); err != nil {
				t.Fatal(err)
			}
			if dst.Register("dr.a-value", avro("A", []string{"x"})); len(f.Stored().Importing) > 0 {
				t.Errorf("after the %s: %+v", by, f.Stored())
			}
		})
	}
}

// unreliable fails requests before or after they take effect. As on a network, a request takes effect even if its sender has left.
type unreliable struct {
	registry *kafkatest.Registry
	inFlight sync.WaitGroup

	mu       sync.Mutex // guards the fields below
	random   *rand.Rand
	share    float64        // of the requests that fail
	failures map[string]int // by path; an outage without an end leaves nothing to check
}

func (u *unreliable) RoundTrip(req *http.Request) (resp *http.Response, err error) {
	u.mu.Lock()
	fails, applies, delay := u.random.Float64() < u.share, u.random.IntN(2) == 0, time.Duration(u.random.IntN(200))*time.Millisecond
	status := []int{0, -1, 408, 429, 500, 503, 504, 403, 422}[u.random.IntN(9)]
	cost := 1
	if status < 0 {
		cost = 2
	}
	if fails = fails && u.failures[req.URL.Path]+cost <= 3; fails {
		u.failures[req.URL.Path] += cost
	}
	u.mu.Unlock()
	if status == 403 || status == 422 { // nothing helps if the end of the mode is rejected
		applies, fails = false, fails && (!strings.HasPrefix(req.URL.Path, "/mode/") || req.URL.Query().Has("force"))
	}
	done := make(chan *http.Response, 1)
	u.inFlight.Go(func() {
		detached := context.WithoutCancel(req.Context())
		resp := httptest.NewRecorder().Result()
		if pause.For(detached, delay); !fails || applies && status != 429 {
			resp, _ = u.registry.RoundTrip(req.WithContext(detached))
		}
		if !fails || status >= 0 { // else there is no response
			done <- resp
		}
	})
	select {
	case resp = <-done:
	case <-req.Context().Done():
		return nil, context.Cause(req.Context())
	}
	switch {
	case fails && status == 0:
		return nil, io.ErrUnexpectedEOF
	case fails:
		resp.StatusCode = status
	}
	return resp, nil
}

func TestSync_EndsImportModeWhateverFails(t *testing.T) {
	t.Parallel()
	const subjects = 12
	src := kafkatest.NewRegistry(t, kafkatest.RegistryOptions{})
	fillSubjects(src, subjects)
	for seed := range uint64(60) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			dst := kafkatest.NewRegistry(t, kafkatest.RegistryOptions{})
			dst.Must("PUT", "/mode/dr.t1-value", `{"mode":"READWRITE"}`)
			random := rand.New(rand.NewPCG(seed, 0))
			stopAfter := time.Duration(random.IntN(6000)) * time.Millisecond
			u := &unreliable{registry: dst, random: random, share: float64(seed%4) * 0.08, failures: map[string]int{}}
			simulate(t, src, u, func(t *testing.T, f *fixture) {
				ctx, stop := context.WithCancel(t.Context())
				defer stop()
				if seed%3 > 0 {
					time.AfterFunc(stopAfter, stop)
				}
				s := f.Sync(ctx, f.link, nil)
				u.inFlight.Wait()
				if left := dst.Importing(); len(left) > 0 {
					t.Fatalf("%q are left in IMPORT mode: %+v", left, s)
				}
				f.dst.http.Transport = dst
				f.inSync(subjects)
				wantBody(t, dst.RegistryClient, "/mode/dr.t1-value", `{"mode":"READWRITE"}`)
			})
		})
	}
}

func TestSync_RetriesTransientErrors(t *testing.T) {
	t.Parallel()
	for _, status := range []int{408, 429, 500, 502, 503, 504} {
		src, dst := registries(t, kafkatest.RegistryOptions{})
		fillShop(src.RegistryClient)
		var failed sync.Map
		dst.Intercept(func(r *http.Request) int {
			if _, again := failed.LoadOrStore(r.Method+r.URL.String(), true); again {
				return 0
			}
			return status
		})
		simulate(t, src, dst, func(_ *testing.T, f *fixture) { f.inSync(8) })
	}
}

//lockstep:race
func TestSync_FollowsTheModeOfAContext(t *testing.T) {
	t.Parallel()
	src, dst := registries(t, kafkatest.RegistryOptions{})
	src.Register(":.open:prod.a-value", avro("A", nil))
	src.Register(":.team:prod.a-value", avro("B", nil))
	dst.Must("PUT", "/mode", `{"mode":"IMPORT"}`)
	dst.Must("PUT", "/mode/:.open:", `{"mode":"IMPORT"}`)
	s := newFixture(t, src.URL, dst.URL, keeping).pass()
	switched := slices.DeleteFunc(dst.TakeRequests(), func(r string) bool { return !strings.HasPrefix(r, "PUT /mode") })
	if Err(s) != nil || !slices.Equal(switched, []string{"PUT /mode/:.team:dr.a-value?force=true"}) || !slices.Equal(dst.Importing(), []string{"", ":.open:"}) {
		t.Errorf("status %+v after %q, with %q in IMPORT mode", s, switched, dst.Importing())
	}
}
