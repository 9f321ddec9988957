package member

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"

	"lockstep/internal/model"
	"lockstep/replicator"
)

// memberPath is the prefix of requests about a link on the peer port. Other paths that reach this package are forwarded API requests.
const memberPath = "/node/v1/links/{link}/"

// ServeCalls starts to serve other nodes: requests about the links that find returns, and forwarded API requests.
func (m *Member) ServeCalls(apiHandler http.Handler, find func(name string) (Link, error)) {
	mux := http.NewServeMux()
	mux.HandleFunc("GET "+memberPath+"lanes", linkHandler(find, func(_ context.Context, l Link, _ struct{}) ([]model.LaneStatus, error) {
		return m.cache.ownLanes(l.Name), nil
	}))
	mux.HandleFunc("POST "+memberPath+"order", linkHandler(find, func(ctx context.Context, l Link, o model.Order) ([]model.OrderStep, error) {
		return l.Manager.Order(ctx, o)
	}))
	mux.HandleFunc("POST "+memberPath+"flush", linkHandler(find, func(ctx context.Context, l Link, _ struct{}) (struct{}, error) {
		l.Manager.Flush(ctx)
		return struct{}{}, nil
	}))
	mux.HandleFunc("POST "+memberPath+"remake", linkHandler(find, func(_ context.Context, l Link, topic string) (struct{}, error) {
		l.Remake(topic)
		return struct{}{}, nil
	}))
	mux.HandleFunc("POST "+memberPath+"configs", linkHandler(find, func(ctx context.Context, l Link, topic string) (struct{}, error) {
		return struct{}{}, m.syncConfigs(ctx, l, topic)
	}))
	mux.HandleFunc("POST "+memberPath+"rewound", linkHandler(find, func(_ context.Context, l Link, r replicator.Replacement) (struct{}, error) {
		l.Manager.Heed(r)
		return struct{}{}, nil
	}))
	mux.Handle("/", apiHandler)
	m.peerMux.Store(mux)
}

// linkHandler serves fn as a JSON endpoint for the link in the request's path.
func linkHandler[In, Out any](find func(string) (Link, error), fn func(context.Context, Link, In) (Out, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var in In
		if err := json.NewDecoder(r.Body).Decode(&in); err != nil && !errors.Is(err, io.EOF) {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		l, err := find(r.PathValue("link"))
		if err != nil {
			http.Error(w, err.Error(), http.StatusNotFound)
			return
		}
		out, err := fn(r.Context(), l, in)
		if err != nil {
			http.Error(w, err.Error(), http.StatusConflict)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(out) // the client has disconnected
	}
}

// servePeer is the node's cluster.Options.Serving. It responds with 503 until ServeCalls was called.
func (m *Member) servePeer(w http.ResponseWriter, r *http.Request) {
	h := m.peerMux.Load()
	if h == nil {
		http.Error(w, "the node is starting", http.StatusServiceUnavailable)
		return
	}
	h.ServeHTTP(w, r)
}
