package member

import (
	"net/http"
	"net/http/httptest"
	"testing"
)

// Any node accepts commands, each has its own metrics, and a failover works without a quorum.
//
//lockstep:race
func TestDecideRoute_ByLeaderAndRequest(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		leader, method, path string
		want                 route
	}{
		{"n1", http.MethodPost, "/api/v1/links/dr/orders", routeLocal},
		{"n2", http.MethodPost, "/api/v1/links/dr/orders", routeLeader},
		{"n2", http.MethodPost, "/api/v1/links/dr/failover", routeLeader},
		{"n2", http.MethodGet, "/api/v1/status", routeLeader},
		{"n2", http.MethodGet, "/metrics", routeLocal},
		{"n2", http.MethodGet, "/readyz", routeLocal},
		{"n2", http.MethodGet, "/api/v1/config", routeLocal},
		{"", http.MethodPost, "/api/v1/config/reload", routeLocal},
		{"", http.MethodGet, "/api/v1/status", routeLocal},
		{"", http.MethodPost, "/api/v1/links/dr/failover", routeLocal},
		{"", http.MethodPost, "/api/v1/links/dr/translate", routeLocal},
		{"", http.MethodPost, "/api/v1/links/dr/orders", routeReject},
		{"", http.MethodPost, "/api/v1/links/failover/orders", routeReject},
	} {
		r := httptest.NewRequestWithContext(t.Context(), c.method, c.path, http.NoBody)
		if got := decideRoute(r, "n1", c.leader); got != c.want {
			t.Errorf("%s %s on n1 with leader %q: route %d, want %d", c.method, c.path, c.leader, got, c.want)
		}
	}
}
