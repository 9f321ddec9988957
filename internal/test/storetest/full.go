package storetest

import (
	"bytes"
	"io"
	"log"
	"math"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"
)

// Unlimited is the limit of a store that never fills.
const Unlimited = math.MaxInt64

// Limited is an S3 server in this process. It rejects a write that would exceed its limit, as a full MinIO does. Its methods may be
// called from any goroutine.
type Limited struct {
	addr string
	s3   http.Handler

	mu     sync.Mutex // guards the fields below, and is held during a write or a deletion
	limit  int64
	sizes  map[string]int64
	denies func(method, key string) bool
}

// StartLimited starts a store without a limit, which stops with the test. It needs no login and no environment.
func StartLimited(t testing.TB) *Limited {
	t.Helper()
	backend := s3mem.New()
	if err := backend.CreateBucket(bucket); err != nil {
		t.Fatal(err)
	}
	s := &Limited{s3: gofakes3.New(backend).Server(), limit: Unlimited, sizes: make(map[string]int64)}
	server := httptest.NewUnstartedServer(http.HandlerFunc(s.serve))
	server.Config.ErrorLog = log.New(io.Discard, "", 0) // it logs each read that a client cancels
	server.Start()
	t.Cleanup(server.Close)
	s.addr = server.Listener.Addr().String()
	return s
}

// URL returns the store's s3:// URL.
func (s *Limited) URL() string { return bucketURL(s.addr, "") + "&anonymous=true" }

// SetLimit sets how many bytes the objects may have together. SetLimit(Used()) makes the store full.
func (s *Limited) SetLimit(bytes int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.limit = bytes
}

// Deny makes the store deny the writes and deletions for which a function returns true. The function must not call the store; nil
// allows all.
func (s *Limited) Deny(denies func(method, key string) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.denies = denies
}

// Used returns the size of all objects.
func (s *Limited) Used() int64 { return s.UsedBy("") }

// UsedBy returns the size of the objects whose keys start with a prefix.
func (s *Limited) UsedBy(prefix string) int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.usedBy(prefix)
}

func (s *Limited) usedBy(prefix string) (used int64) {
	for key, size := range s.sizes {
		if strings.HasPrefix(key, prefix) {
			used += size
		}
	}
	return used
}

func (s *Limited) serve(w http.ResponseWriter, req *http.Request) {
	if req.Method != http.MethodPut && req.Method != http.MethodDelete {
		s.s3.ServeHTTP(w, req)
		return
	}
	body, err := io.ReadAll(req.Body)
	if err != nil { // the client has left
		return
	}
	req.Body = io.NopCloser(bytes.NewReader(body))
	key, size := strings.TrimPrefix(req.URL.Path, "/"+bucket+"/"), int64(len(body))
	s.mu.Lock()
	defer s.mu.Unlock()
	_, exists := s.sizes[key]
	conflicts := exists && req.Header.Get("If-None-Match") != ""
	switch {
	case s.denies != nil && s.denies(req.Method, key):
		http.Error(w, "<Error><Code>AccessDenied</Code></Error>", http.StatusForbidden)
		return
	case req.Method == http.MethodDelete:
		delete(s.sizes, key)
	case s.usedBy("")+size > s.limit:
		http.Error(w, "<Error><Code>XMinioStorageFull</Code><Message>Storage backend has reached its minimum free drive threshold.</Message></Error>",
			http.StatusInsufficientStorage)
		return
	case !conflicts:
		s.sizes[key] = size
	}
	s.s3.ServeHTTP(w, req)
}
