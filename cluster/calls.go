package cluster

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync"
	"time"
)

// The paths of the RPCs between members, which are JSON over HTTP. They have no authentication beyond that of the peer port.
const (
	pathHello  = "/cluster/v1/hello"
	pathJoin   = "/cluster/v1/join"
	pathDo     = "/cluster/v1/do"
	pathReport = "/cluster/v1/report"
	pathRemove = "/cluster/v1/remove"
	pathHash   = "/cluster/v1/hash"
	pathAgreed = "/cluster/v1/agreed" // returns the index of the leader's view, for a backup
	// pathServing routes all other requests to Options.Serving.
	pathServing = "/"
)

const (
	callTimeout  = 5 * time.Second
	maxBodyBytes = 64 << 20
)

// Hello is a node's response to a peer that is looking for the cluster or its leader.
type Hello struct {
	ID      string `json:"id"`
	Cluster string `json:"cluster,omitempty"` // the cluster id; "" if the node knows none
	Empty   bool   `json:"empty"`             // the node has no Raft state
	Leader  string `json:"leader,omitempty"`
	// Restores is true if the node has a backup to start a new cluster from.
	Restores bool `json:"restores,omitempty"`
}

// rpcClients holds one HTTP client for the peer port of each other member.
type rpcClients struct {
	w        *wire
	mu       sync.Mutex // guards byMember
	byMember map[string]*http.Client
}

func newRPCClients(w *wire) *rpcClients {
	return &rpcClients{w: w, byMember: make(map[string]*http.Client)}
}

func (c *rpcClients) client(id string) *http.Client {
	c.mu.Lock()
	defer c.mu.Unlock()
	if cl := c.byMember[id]; cl != nil {
		return cl
	}
	cl := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 4, IdleConnTimeout: time.Minute, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		address, err := c.w.address(id)
		if err != nil {
			return nil, err
		}
		return c.w.dial(ctx, id, address, forRPC)
	}}}
	c.byMember[id] = cl
	return cl
}

func (c *rpcClients) close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, cl := range c.byMember {
		cl.CloseIdleConnections()
	}
}

// remoteError is the error response of an RPC.
type remoteError struct {
	Text   string `json:"error"`
	Leader string `json:"leader,omitempty"` // set if the request needs the leader, and the responding node knows another one
}

// Error implements error.
func (e *remoteError) Error() string { return e.Text }

// call sends in to a member, and decodes the response into out. Both may be nil.
func (c *rpcClients) call(ctx context.Context, id, path string, in, out any) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	var body io.Reader = http.NoBody
	if in != nil {
		b, err := json.Marshal(in)
		if err != nil {
			return err
		}
		body = bytes.NewReader(b)
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://member"+path, body)
	if err != nil {
		return err
	}
	resp, err := c.client(id).Do(req)
	if err != nil {
		return fmt.Errorf("request to node %s: %w", id, errors.Unwrap(err))
	}
	defer resp.Body.Close()
	limited := io.LimitReader(resp.Body, maxBodyBytes)
	if resp.StatusCode != http.StatusOK {
		e := &remoteError{}
		if err := json.NewDecoder(limited).Decode(e); err != nil || e.Text == "" {
			e.Text = resp.Status
		}
		return fmt.Errorf("request to node %s: %w", id, e)
	}
	if out == nil {
		return nil
	}
	if err := json.NewDecoder(limited).Decode(out); err != nil {
		return fmt.Errorf("read the response of node %s: %w", id, err)
	}
	return nil
}

// serveCalls serves the RPCs of other members until ctx ends.
func (n *Node) serveCalls(ctx context.Context) error {
	mux := http.NewServeMux()
	handle(mux, pathHello, func(context.Context, struct{}) (Hello, error) { return n.hello() })
	handle(mux, pathJoin, func(_ context.Context, j joinRequest) (struct{}, error) { return struct{}{}, n.admit(j) })
	handle(mux, pathDo, func(ctx context.Context, c Command) (struct{}, error) { return struct{}{}, n.applyAsLeader(ctx, c) })
	handle(mux, pathReport, func(_ context.Context, r Report) (struct{}, error) { return struct{}{}, n.receiveReport(r) })
	handle(mux, pathRemove, func(ctx context.Context, r removeRequest) (struct{}, error) {
		return struct{}{}, n.removeAsLeader(ctx, r.ID)
	})
	handle(mux, pathHash, n.hashOf)
	handle(mux, pathAgreed, func(context.Context, struct{}) (viewRef, error) { return n.indexAsLeader() })
	if n.o.Serving != nil {
		mux.Handle(pathServing, n.o.Serving)
	}
	srv := &http.Server{Handler: mux, ReadHeaderTimeout: callTimeout}
	stop := context.AfterFunc(ctx, func() {
		_ = srv.Close()
		n.rpc.close()
	})
	defer stop()
	if err := srv.Serve(n.wire.rpc); ctx.Err() == nil {
		return fmt.Errorf("serve other members: %w", err)
	}
	return nil
}

// handle registers fn as the RPC at path. An error of fn is sent as a remoteError.
func handle[In, Out any](mux *http.ServeMux, path string, fn func(context.Context, In) (Out, error)) {
	mux.HandleFunc("POST "+path, func(w http.ResponseWriter, r *http.Request) {
		var in In
		if err := json.NewDecoder(io.LimitReader(r.Body, maxBodyBytes)).Decode(&in); err != nil && !errors.Is(err, io.EOF) {
			writeJSON(w, http.StatusBadRequest, remoteError{Text: "read the request: " + err.Error()})
			return
		}
		out, err := fn(r.Context(), in)
		if err == nil {
			writeJSON(w, http.StatusOK, out)
			return
		}
		e := remoteError{Text: err.Error()}
		if nl := (*notLeaderError)(nil); errors.As(err, &nl) {
			e.Leader = nl.leader
		}
		writeJSON(w, http.StatusConflict, e)
	})
}

func writeJSON(w http.ResponseWriter, code int, v any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(code)
	_ = json.NewEncoder(w).Encode(v) // fails only if the client has disconnected
}
