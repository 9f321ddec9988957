package api_test

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"

	"lockstep/api"
)

// startingNode is a node whose links have not started.
type startingNode struct{ joined error }

func (startingNode) Ready(context.Context) error    { return errors.New("link dr has not started yet") }
func (n startingNode) Joined(context.Context) error { return n.joined }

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
