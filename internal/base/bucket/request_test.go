package bucket

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

//lockstep:race
func TestRead_TellsAnObjectsFaultFromTheStores(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		status     int
		code, want string
	}{
		{http.StatusForbidden, "InvalidObjectState", "cold storage"},
		{http.StatusBadRequest, "KMS.DisabledException", "KMS.DisabledException"},
		{http.StatusInternalServerError, "InternalError", "HTTP 500"},
	} {
		t.Run(c.code, func(t *testing.T) {
			t.Parallel()
			var fails atomic.Pointer[string] // the end of the paths
			fails.Store(new("nothing"))
			b := open(t, fakeS3(t, func(store http.Handler, w http.ResponseWriter, r *http.Request) {
				if r.Header.Get("Range") != "" && strings.HasSuffix(r.URL.Path, *fails.Load()) {
					reject(w, c.status, c.code)
				} else {
					store.ServeHTTP(w, r)
				}
			}))
			must(t, errors.Join(b.Create(t.Context(), "pack/1", []byte("a")), b.Create(t.Context(), "pack/2", []byte("b"))))
			wantRead(t, b, "pack/1", 0, 1, "a")
			b.timeout = 2 * time.Second
			for _, suffix := range []string{"", "pack/2"} {
				fails.Store(&suffix)
				if _, err := b.Read(t.Context(), "pack/2", 0, 1); errors.Is(err, ErrUnreadable) != (suffix != "") || !strings.Contains(fmt.Sprint(err), c.want) {
					t.Errorf("while reads of *%s fail: %v", suffix, err)
				}
			}
			fails.Store(new("nothing"))
			wantRead(t, b, "pack/2", 0, 1, "b")
		})
	}
}

func TestRequest_OutlastsTheClientsAttempts(t *testing.T) {
	t.Parallel()
	var slowDowns atomic.Int32
	b := open(t, fakeS3(t, func(store http.Handler, w http.ResponseWriter, r *http.Request) {
		if slowDowns.Add(-1) >= 0 {
			reject(w, http.StatusServiceUnavailable, "SlowDown")
		} else {
			store.ServeHTTP(w, r)
		}
	}))
	must(t, b.Create(t.Context(), "log/1", []byte("a")))
	slowDowns.Store(7)
	wantRead(t, b, "log/1", 0, 1, "a")
	slowDowns.Store(3)
	wantList(t, b, "log/", "", Object{"log/1", 1})
}

// stores has a bucket's URL for each kind of store, and the body of a response that is an empty listing or confirms any other request.
var stores = map[string]struct {
	place    func(endpoint string) string
	empty    string
	statuses map[string]int // of a success by method, unless 200
}{
	"S3":     {func(endpoint string) string { return "s3://backups/kafka?anonymous=true&endpoint=" + endpoint }, "<ListBucketResult></ListBucketResult>", nil},
	"Google": {googleURL, "{}", nil},
	"Azure":  {azureURL, "<EnumerationResults></EnumerationResults>", map[string]int{http.MethodPut: http.StatusCreated, http.MethodDelete: http.StatusAccepted}},
}

// failure responds to a request whose success would have a status.
type failure func(w http.ResponseWriter, success int)

// errorPage is a response in no store's format, as proxies and gateways give.
func errorPage(status int) failure {
	return func(w http.ResponseWriter, _ int) { http.Error(w, "<html><hr>Try later</html>", status) }
}

func cutOff(w http.ResponseWriter, success int) {
	w.Header().Set("Content-Length", "100")
	w.WriteHeader(success)
}

func TestRequest_OutlastsBriefFailures(t *testing.T) {
	t.Parallel()
	const beyondClients = 4 // they make three attempts
	var wg sync.WaitGroup   // each waits for retries
	defer wg.Wait()
	for fault, c := range map[string]struct {
		fail  failure
		times int32
		first bool // the store has not responded before
	}{
		"a proxy's 429":         {errorPage(http.StatusTooManyRequests), beyondClients, false},
		"a proxy's 502":         {errorPage(http.StatusBadGateway), beyondClients, false},
		"408":                   {errorPage(http.StatusRequestTimeout), beyondClients, false},
		"lost connections":      {func(http.ResponseWriter, int) { panic(http.ErrAbortHandler) }, beyondClients, false},
		"cut responses":         {cutOff, beyondClients, false},
		"throttled from start":  {errorPage(http.StatusTooManyRequests), beyondClients, true},
		"a first 408":           {errorPage(http.StatusRequestTimeout), 1, true},
		"a first, cut response": {cutOff, 1, true},
	} {
		for name, store := range stores {
			for verb, request := range map[string]func(*Bucket) error{
				"create": func(b *Bucket) error { return b.Create(t.Context(), "log/1", []byte("a")) },
				"put":    func(b *Bucket) error { return b.Put(t.Context(), "log/1", "text/plain", []byte("a")) },
				"delete": func(b *Bucket) error { return b.Delete(t.Context(), "log/1") },
				"size":   func(b *Bucket) error { return errorOf(b.Size(t.Context(), "log/1")) },
				"read":   func(b *Bucket) error { return errorOf(b.Read(t.Context(), "log/1", 0, 9)) },
				"list": func(b *Bucket) error {
					for _, err := range b.List(t.Context(), "log/", "") {
						return err
					}
					return nil
				},
			} {
				var failures atomic.Int32
				b := open(t, store.place(serve(t, func(w http.ResponseWriter, r *http.Request) {
					_, _ = io.Copy(io.Discard, r.Body)
					status := cmp.Or(store.statuses[r.Method], http.StatusOK)
					if failures.Add(-1) >= 0 {
						c.fail(w, status)
						return
					}
					w.WriteHeader(status)
					_, _ = io.WriteString(w, store.empty)
				})))
				if !c.first {
					must(t, request(b))
				}
				failures.Store(c.times)
				wg.Go(func() {
					if err := request(b); err != nil {
						t.Errorf("%s, %s, %s: %v", name, verb, fault, err)
					}
				})
			}
		}
	}
}

func errorOf[T any](_ T, err error) error { return err }

//lockstep:race
func TestCreate_KeepsItsConditionWhileItIsThrottled(t *testing.T) {
	t.Parallel()
	for earlier, want := range map[string]error{"ours": nil, "theirs": ErrExists} {
		var throttles atomic.Bool
		b := open(t, fakeS3(t, func(store http.Handler, w http.ResponseWriter, r *http.Request) {
			if !throttles.Swap(false) {
				store.ServeHTTP(w, r)
				return
			}
			store.ServeHTTP(httptest.NewRecorder(), r)
			errorPage(http.StatusTooManyRequests)(w, 0)
		}))
		if earlier == "theirs" {
			must(t, b.Create(t.Context(), "log/1", []byte(earlier)))
		}
		throttles.Store(true)
		if err := b.Create(t.Context(), "log/1", []byte("ours")); !errors.Is(err, want) {
			t.Errorf("%s: %v", earlier, err)
		}
		wantRead(t, b, "log/1", 0, 9, earlier)
	}
}

func TestRequest_GivesUpOnAStoreThatKeepsThrottling(t *testing.T) {
	t.Parallel()
	b := open(t, stores["S3"].place(serve(t, func(w http.ResponseWriter, _ *http.Request) { errorPage(http.StatusTooManyRequests)(w, 0) })))
	b.timeout = time.Second
	wantFailure(t, b, "HTTP 429")
}
