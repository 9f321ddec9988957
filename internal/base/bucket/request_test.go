package bucket

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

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
