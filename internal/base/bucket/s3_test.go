package bucket

import (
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

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"lockstep/internal/test/kafkatest"
)

// front handles a request in front of a working store.
type front func(store http.Handler, w http.ResponseWriter, r *http.Request)

// fakeS3 returns the URL of an in-process store.
func fakeS3(t *testing.T, handle front) string {
	t.Helper()
	mem := s3mem.New()
	must(t, mem.CreateBucket("backups"))
	store := gofakes3.New(mem).Server()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { handle(store, w, r) }))
	t.Cleanup(server.Close)
	return "s3://backups/kafka?anonymous=true&endpoint=" + server.URL
}

func reject(w http.ResponseWriter, status int, code string) {
	w.WriteHeader(status)
	fmt.Fprintf(w, "<Error><Code>%s</Code></Error>", code)
}

func TestS3_Contract(t *testing.T) {
	t.Parallel()
	testContract(t, open(t, fakeS3(t, func(store http.Handler, w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet && r.Method != http.MethodPut {
			t.Errorf("unexpected %s %s", r.Method, r.URL)
		}
		r.URL.RawQuery += "&max-keys=2" // listings have several pages
		store.ServeHTTP(w, r)
	})))
}

func TestS3_OneRequestPerCall(t *testing.T) {
	t.Parallel()
	requests := make(chan string, 100)
	b := open(t, fakeS3(t, func(store http.Handler, w http.ResponseWriter, r *http.Request) {
		requests <- fmt.Sprintln(r.Method, r.Header.Get("If-None-Match"), r.Header.Get("Range"), r.URL.Query().Get("start-after"), len(r.Header.Get("Content-MD5")),
			r.Header.Get("X-Amz-Server-Side-Encryption"), r.Header.Get("X-Amz-Server-Side-Encryption-Aws-Kms-Key-Id"))
		store.ServeHTTP(w, r)
	})+"&ssetype=AWS:KMS&kmskeyid=vault")
	must(t, b.Create(t.Context(), "pack/1", make([]byte, 15<<20)))
	wantRead(t, b, "pack/1", 5, 2, "\x00\x00")
	wantList(t, b, "pack/", "pack/1")
	for _, want := range []string{"PUT * 24 aws:kms vault", "GET bytes=5-6 0", "GET kafka/pack/1 0"} {
		if got := strings.Join(strings.Fields(<-requests), " "); got != want {
			t.Errorf("request %q, want %q", got, want)
		}
	}
}

func TestCreate_SucceedsAfterAFailedAttempt(t *testing.T) {
	t.Parallel()
	for name, first := range map[string]front{
		"lost response": func(store http.Handler, _ http.ResponseWriter, r *http.Request) {
			store.ServeHTTP(httptest.NewRecorder(), r)
			panic(http.ErrAbortHandler)
		},
		"error after the write": func(store http.Handler, w http.ResponseWriter, r *http.Request) {
			store.ServeHTTP(httptest.NewRecorder(), r)
			reject(w, http.StatusBadRequest, "ProxyError")
		},
		"conflict": func(_ http.Handler, w http.ResponseWriter, _ *http.Request) {
			reject(w, http.StatusConflict, "ConditionalRequestConflict")
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var failed atomic.Bool
			b := open(t, fakeS3(t, func(store http.Handler, w http.ResponseWriter, r *http.Request) {
				if failed.Swap(true) {
					store.ServeHTTP(w, r)
				} else {
					first(store, w, r)
				}
			}))
			must(t, b.Create(t.Context(), "log/1", []byte("abc")))
			wantRead(t, b, "log/1", 0, 9, "abc")
		})
	}
}

//lockstep:race
func TestProbe_RejectsUnsafeStores(t *testing.T) {
	t.Parallel()
	// ignoring serves one request at a time, and ignores the condition of some PUTs.
	ignoring := func(from, to int) front {
		var mu sync.Mutex
		puts := 0
		return func(store http.Handler, w http.ResponseWriter, r *http.Request) {
			mu.Lock()
			defer mu.Unlock()
			if r.Method == http.MethodPut {
				if puts++; puts >= from && puts <= to {
					r.Header.Del("If-None-Match")
				}
			}
			store.ServeHTTP(w, r)
		}
	}
	for name, handle := range map[string]front{
		"ignores the condition": ignoring(1, 100),
		"two winners":           ignoring(2, 2),
		"overwrites later":      ignoring(probeWriters+1, 100),
		"rejects the condition": func(_ http.Handler, w http.ResponseWriter, _ *http.Request) {
			reject(w, http.StatusNotImplemented, "NotImplemented")
		},
	} {
		if err := open(t, fakeS3(t, handle)).Probe(t.Context()); !errors.Is(err, ErrUnsafe) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

//lockstep:race
func TestS3_ErrorsNameTheCause(t *testing.T) {
	t.Parallel()
	working := fakeS3(t, http.Handler.ServeHTTP)
	wantFailure(t, open(t, strings.Replace(working, "backups", "other", 1)), "no such bucket")
	wantFailure(t, open(t, strings.Replace(working, "anonymous=true&", "", 1)), "no credentials")
	wantFailure(t, open(t, "s3://backups?anonymous=true&endpoint=http://ann:hunter2@"+kafkatest.Address(t)), "unreachable")
	wantFailure(t, open(t, working+"&region=eu+central"), "no valid region")
	// An object that cannot be read back may be the caller's own, so this is not ErrExists.
	wantFailure(t, open(t, fakeS3(t, func(_ http.Handler, w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut {
			reject(w, http.StatusPreconditionFailed, "PreconditionFailed")
		} else {
			reject(w, http.StatusForbidden, "AccessDenied")
		}
	})), "access denied")
}

func TestS3_SilentStoreTimesOut(t *testing.T) {
	t.Parallel()
	b := open(t, fakeS3(t, func(_ http.Handler, w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		if r.Header.Get("Range") != "" { // silent after the headers
			w.Header().Set("Content-Length", "1")
			w.(http.Flusher).Flush()
		}
		<-r.Context().Done()
	}))
	b.timeout = 100 * time.Millisecond
	wantFailure(t, b, "unreachable: no response for 100ms")
}

//lockstep:race
func TestRead_RejectsWrongResponses(t *testing.T) {
	t.Parallel()
	for cause, length := range map[string]string{"incomplete": "9", "ranged reads": "3"} {
		b := open(t, fakeS3(t, func(_ http.Handler, w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Length", length)
			fmt.Fprintln(w, "ab")
		}))
		if got, err := b.Read(t.Context(), "log/1", 1, 9); err == nil || !strings.Contains(err.Error(), cause) {
			t.Errorf("read %q, %v; want the cause %q", got, err, cause)
		}
	}
}

//lockstep:race
func TestOpen_RejectsBadURLsWithoutRepeatingSecrets(t *testing.T) {
	t.Parallel()
	addr := kafkatest.Address(t)
	for start, want := range map[string]string{
		"s3://ann:hunter2@backups?endpoint=http://":     "AWS_ACCESS_KEY_ID",
		"s3://ann:hunter2/x@backups?endpoint=http://":   "not s3://bucket",
		"s3://backups?secret=hunter2&endpoint=http://":  `unknown query parameter "secret"`,
		"s3://backups?versions=newest&endpoint=http://": `"oldest"`,
		"s3://backups?endpoint=http://ann:hunter2/x@":   "endpoint is not a URL",
		"ftp://ann:hunter2@":                            "neither",
	} {
		if _, err := Open(t.Context(), start+addr, false); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: %v; want %q", start, err, want)
		}
	}
}
