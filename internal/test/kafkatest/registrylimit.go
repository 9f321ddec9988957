package kafkatest

import (
	"net/http"
	"net/http/httptest"
	"strconv"
	"sync"
	"time"
)

// RegistryLimit is the requests that a Registry accepts in each second. GET is a read. 0 is no limit.
type RegistryLimit struct {
	Reads, Writes int
	NoHeaders     bool // as some proxies; else the responses have those that Confluent Cloud documents
}

// limited responds with HTTP 429 to the requests above the limit.
func (l RegistryLimit) limited(next http.HandlerFunc) http.HandlerFunc {
	var mu sync.Mutex
	var second int64
	used := make(map[bool]int)
	take := func(read bool) int {
		mu.Lock()
		defer mu.Unlock()
		if now := time.Now().Unix(); now != second {
			second = now
			clear(used)
		}
		used[read]++
		return used[read]
	}
	return func(w http.ResponseWriter, req *http.Request) {
		read, limit := req.Method == http.MethodGet, l.Writes
		if read {
			limit = l.Reads
		}
		left := limit - take(read)
		if h := w.Header(); limit > 0 && !l.NoHeaders {
			h.Set("X-RateLimit-Limit", strconv.Itoa(limit))
			h.Set("X-RateLimit-Remaining", strconv.Itoa(max(left, 0)))
			if h.Set("X-RateLimit-Reset", "1"); left < 0 {
				h.Set("Retry-After", "1")
			}
		}
		if limit > 0 && left < 0 {
			respond(w, failure(http.StatusTooManyRequests, "Too Many Requests"))
			return
		}
		next(w, req)
	}
}

// RoundTrip serves a request as one from the network, but in the caller's goroutine, so that it works with testing/synctest.
func (r *Registry) RoundTrip(req *http.Request) (*http.Response, error) {
	if err := req.Context().Err(); err != nil {
		return nil, err
	}
	w := httptest.NewRecorder()
	r.handler.ServeHTTP(w, req.Clone(req.Context()))
	if err := req.Context().Err(); err != nil {
		return nil, err
	}
	return w.Result(), nil
}
