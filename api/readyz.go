package api

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"time"
)

// readyz ignores the links with only=cluster, so that a node can start and serve the console while Kafka is down.
func (h *handler) readyz(w http.ResponseWriter, r *http.Request) {
	only, text := r.URL.Query().Get("only"), r.URL.Query().Get("for")
	wait, err := time.ParseDuration(text)
	switch {
	case only != "" && only != "cluster":
		h.fail(w, r, BadRequest("use only=cluster, or omit it", "only=%q is not known", only))
		return
	case text != "" && (err != nil || wait < 0 || only == ""):
		h.fail(w, r, BadRequest("use only=cluster&for=15s", "for=%q needs only=cluster and a duration", text))
		return
	case only == "":
		err = h.ready.Ready(r.Context())
	default:
		err = h.joined.check(r.Context(), h.ready, wait)
	}
	if err != nil {
		h.fail(w, r, &Error{Status: http.StatusServiceUnavailable, Code: CodeNotReady, Message: err.Error(), Hint: "wait, or see /api/v1/status"})
		return
	}
	writeText(w, "ready\n")
}

// joinTimer measures how long requests have found the node in its cluster. A rolling update on Kubernetes waits by it, since
// before 1.34 the StatefulSet controller ignores minReadySeconds for pods that start in parallel.
type joinTimer struct {
	mu    sync.Mutex // guards since
	since time.Time  // zero if the last request found that the node had not joined
}

// check returns nil if the node has been in its cluster for at least wait.
func (t *joinTimer) check(ctx context.Context, node Readiness, wait time.Duration) error {
	joined := node.Ready
	if j, ok := node.(Joiner); ok {
		joined = j.Joined
	}
	err := joined(ctx)
	t.mu.Lock()
	defer t.mu.Unlock()
	if err != nil {
		t.since = time.Time{}
		return err
	}
	if t.since.IsZero() {
		t.since = time.Now()
	}
	if passed := time.Since(t.since); passed < wait {
		return fmt.Errorf("the node has been in its cluster for %s of %s", passed.Truncate(time.Second), wait)
	}
	return nil
}
