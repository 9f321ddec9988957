package member

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strings"
	"time"

	"lockstep/api"
	"lockstep/internal/base/pause"
)

// forwardedHeader names the node that forwarded an API request.
const forwardedHeader = "Lockstep-Passed-On-By"

// ToLeader forwards API requests to the leader, which knows all lanes, topics and groups. Without a leader, own serves reads
// and failovers. Other changes wait briefly for an election to end, and are then rejected.
func (m *Member) ToLeader(own http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		leader := m.node.Leader().ID
		if decideRoute(r, m.node.ID(), leader) == routeReject {
			leader = m.waitForNewLeader(r.Context(), leader)
		}
		switch decideRoute(r, m.node.ID(), leader) {
		case routeLocal:
			own.ServeHTTP(w, r)
		case routeReject:
			api.WriteError(w, &api.Error{Status: http.StatusServiceUnavailable, Code: api.CodeNotReady, Message: "the cluster has no leader now",
				Hint: "lockstep cluster members shows the nodes; a majority of them must be up"})
		case routeLeader:
			m.forward(w, r, leader, func(err error) { m.handleForwardError(w, r, leader, own, err) })
		}
	})
}

// route says where an API request is served.
type route int

const (
	routeLocal route = iota
	routeLeader
	routeReject // the request needs a leader, and there is none
)

// decideRoute routes a request that the node self has received. leader is "" if none is known.
func decideRoute(r *http.Request, self, leader string) route {
	perNode := !strings.HasPrefix(r.URL.Path, "/api/") || strings.HasPrefix(r.URL.Path, "/api/v1/config")
	switch {
	case perNode, leader == self:
		return routeLocal
	case leader != "":
		return routeLeader
	case needsLeader(r):
		return routeReject
	}
	return routeLocal
}

// needsLeader reports whether a request cannot be served without a quorum. A failover needs only the state topic, and the
// outage that calls for it may have taken the other nodes too.
func needsLeader(r *http.Request) bool {
	return r.Method != http.MethodGet && !strings.HasSuffix(r.URL.Path, "/translate") && !strings.HasSuffix(r.URL.Path, "/failover")
}

// handleForwardError responds to a request that the leader did not respond to. A GET waits briefly for a new leader, and falls
// back to own. Any other request fails, because it may already have taken effect.
func (m *Member) handleForwardError(w http.ResponseWriter, r *http.Request, leader string, own http.Handler, err error) {
	if r.Method != http.MethodGet {
		api.WriteError(w, &api.Error{Status: http.StatusBadGateway, Code: api.CodeNotReady,
			Message: fmt.Sprintf("the leader, node %s, does not respond: %v", leader, err), Hint: "another node becomes the leader soon; check what was done before you retry"})
		return
	}
	switch next := m.waitForNewLeader(r.Context(), leader); next {
	case "", m.node.ID():
		own.ServeHTTP(w, r)
	default:
		m.forward(w, r, next, func(error) { own.ServeHTTP(w, r) })
	}
}

// waitForNewLeader waits for a leader other than the given one, and returns its id, or "" at the timeout.
func (m *Member) waitForNewLeader(ctx context.Context, leader string) string {
	ctx, cancel := context.WithTimeout(ctx, newLeaderTimeout)
	defer cancel()
	for pause.For(ctx, 50*time.Millisecond) {
		if now := m.node.Leader().ID; now != leader && now != "" {
			return now
		}
	}
	return ""
}

// newLeaderTimeout limits how long a request waits for a new leader.
const newLeaderTimeout = 4 * time.Second

// forward proxies a request to the leader's peer port, and calls failed if there is no response.
func (m *Member) forward(w http.ResponseWriter, r *http.Request, leader string, failed func(error)) {
	conn := http.NewResponseController(w) // a command may take long; the leader limits its duration
	_ = conn.SetReadDeadline(time.Time{})
	_ = conn.SetWriteDeadline(time.Time{})
	proxy := &httputil.ReverseProxy{
		Rewrite: func(p *httputil.ProxyRequest) {
			p.SetURL(&url.URL{Scheme: "http", Host: "127.0.0.1"})
			p.Out.Host = "127.0.0.1" // the API may accept only a loopback Host, and this request arrives over the peer port
			p.Out.Header.Set(forwardedHeader, m.node.ID())
			api.ForwardCaller(p.Out)
		},
		Transport:     m.node.Client(leader).Transport,
		FlushInterval: -1,
		ErrorHandler:  func(_ http.ResponseWriter, _ *http.Request, err error) { failed(err) }, // called before any of the response is sent
	}
	proxy.ServeHTTP(w, r)
}
