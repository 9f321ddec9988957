package api_test

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"lockstep/api"
)

// startingNode is a node whose links have not started.
type startingNode struct{ joined error }

func (startingNode) Ready(context.Context) error    { return errors.New("link dr has not started yet") }
func (n startingNode) Joined(context.Context) error { return n.joined }

//lockstep:race
func TestReadyz_OnlyClusterIgnoresLinks(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		query  string
		joined error
		want   int
	}{
		{"", nil, http.StatusServiceUnavailable},
		{"?only=cluster", nil, http.StatusOK},
		{"?only=cluster", errors.New("the cluster has no leader"), http.StatusServiceUnavailable},
		{"?only=links", nil, http.StatusBadRequest},
	} {
		w := httptest.NewRecorder()
		api.MonitoringHandler(startingNode{c.joined}, nil, nil).ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/readyz"+c.query, nil))
		if w.Code != c.want {
			t.Errorf("/readyz%s, joined %v: status %d, want %d: %s", c.query, c.joined, w.Code, c.want, w.Body)
		}
	}
}

//lockstep:race
func TestReadyz_ForCountsFromTheJoin(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		node, noLeader := new(startingNode), errors.New("the cluster has no leader")
		h := api.MonitoringHandler(node, nil, nil)
		for i, c := range []struct {
			after  time.Duration
			joined error
			query  string
			want   int
		}{
			{0, noLeader, "only=cluster&for=15s", http.StatusServiceUnavailable},
			{time.Minute, nil, "only=cluster&for=15s", http.StatusServiceUnavailable},
			{0, nil, "only=cluster", http.StatusOK},
			{0, nil, "only=cluster&for=0s", http.StatusOK},
			{14 * time.Second, nil, "only=cluster&for=15s", http.StatusServiceUnavailable},
			{0, nil, "", http.StatusServiceUnavailable}, // the links do not restart the wait
			{time.Second, nil, "only=cluster&for=15s", http.StatusOK},
			{time.Second, noLeader, "only=cluster&for=15s", http.StatusServiceUnavailable},
			{time.Second, nil, "only=cluster&for=15s", http.StatusServiceUnavailable},
			{0, nil, "only=cluster&for=15", http.StatusBadRequest},
			{0, nil, "only=cluster&for=-1s", http.StatusBadRequest},
			{0, nil, "for=15s", http.StatusBadRequest},
		} {
			<-time.After(c.after) // on the test's own clock
			node.joined = c.joined
			w := httptest.NewRecorder()
			if h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/readyz?"+c.query, nil)); w.Code != c.want {
				t.Errorf("request %d, /readyz?%s: status %d, want %d: %s", i, c.query, w.Code, c.want, w.Body)
			}
		}
	})
}
