package api

import (
	"context"
	"io"
	"net/http"

	"lockstep/internal/model"
)

// Cluster is the response to GET /api/v1/cluster: the Lockstep nodes, as their leader sees them.
type Cluster struct {
	Schema int    `json:"schema"`
	ID     string `json:"id"`     // of the cluster; "" while it has none
	Node   string `json:"node"`   // the responding node
	Leader string `json:"leader"` // "" while there is no leader; it is then unknown which nodes are alive
	// Config is a hash of the active configuration that all nodes share.
	Config string `json:"config"`
	// Unassigned counts the lanes that are assigned to no live node.
	Unassigned int             `json:"lanes_unassigned"`
	Members    []ClusterMember `json:"members"`
	Warnings   []string        `json:"warnings,omitempty"` // only a leader of an older release sends them
}

// The states of a member, the worst first.
const (
	MemberSilent   = "silent"          // the leader does not hear from it; other nodes have its lanes
	MemberUnknown  = "unknown"         // there is no leader
	MemberConflict = "config_conflict" // its file differs from the active configuration, so it gets no lanes
	MemberLeaving  = "leaving"         // its process is about to exit
	MemberDraining = "draining"        // an operator wants it to have no lanes
	MemberAlive    = "alive"
)

// ClusterMember is one node.
type ClusterMember struct {
	ID      string `json:"id"`
	State   string `json:"state"` // a Member… word
	Leader  bool   `json:"leader"`
	Voter   bool   `json:"voter"`
	Address string `json:"address"` // cluster.listen as the others reach it
	API     string `json:"api"`
	Version string `json:"version"`
	Lanes   int    `json:"lanes"`
	// BytesPerSecond is its lanes' recent throughput, HeardSeconds how long ago the leader heard from it; null when unknown.
	BytesPerSecond *float64 `json:"bytes_per_second"`
	HeardSeconds   *float64 `json:"heard_seconds"`
	Config         string   `json:"config"`             // hash of the configuration in its file
	Conflict       []string `json:"conflict,omitempty"` // keys in which its file differs from the active configuration
}

// ClusterOrder is an operator's command about one node.
type ClusterOrder struct {
	Kind   string `json:"kind"` // drain, undrain, remove
	Member string `json:"member"`
	By     string `json:"by,omitempty"`
	Reason string `json:"reason,omitempty"`
	DryRun bool   `json:"dry_run,omitempty"`
}

// The kinds of orders for a cluster.
const (
	ClusterDrain   = "drain"
	ClusterUndrain = "undrain"
	ClusterRemove  = "remove"
)

// ClusterKeeper is the Backend of a node that may be part of a Lockstep cluster.
type ClusterKeeper interface {
	// Cluster lists the nodes. A standalone node returns a NotFound error.
	Cluster(ctx context.Context) (Cluster, error)
	ClusterOrder(ctx context.Context, o ClusterOrder) ([]model.OrderStep, error)
	// Backup writes the nodes' replicated state to w.
	Backup(ctx context.Context, w io.Writer) error
}

const clusterOrderHint = `send {"kind":"drain","member":"n1"}`

type clusterHandler struct {
	*handler
	keeper ClusterKeeper
}

func (h clusterHandler) members(w http.ResponseWriter, r *http.Request) {
	c, err := h.keeper.Cluster(r.Context())
	c.Schema, c.Members = Schema, full(c.Members)
	h.answer(w, r, c, err)
}

func (h clusterHandler) order(w http.ResponseWriter, r *http.Request) {
	o, ok := readBody[ClusterOrder](h.handler, w, r, clusterOrderHint)
	if !ok {
		return
	}
	ctx, cancel := allowTime(w, r, maxOrderTimeout)
	defer cancel()
	steps, err := h.keeper.ClusterOrder(ctx, o)
	h.answer(w, r, OrderAnswer{Schema: Schema, Steps: full(steps)}, err)
}

func (h clusterHandler) backup(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/gzip")
	if err := h.keeper.Backup(r.Context(), w); err != nil {
		h.fail(w, r, err) // nothing was written yet: a backup is made before it is sent
	}
}

// Cluster returns the nodes of the service.
func (c *Client) Cluster(ctx context.Context) (Cluster, error) {
	var out Cluster
	err := c.get(ctx, &out, nil, "api", "v1", "cluster")
	return out, err
}

// ClusterOrder has the cluster carry out an order, or plan it.
func (c *Client) ClusterOrder(ctx context.Context, o ClusterOrder) ([]model.OrderStep, error) {
	var out OrderAnswer
	err := c.post(ctx, o, &out, "api", "v1", "cluster", "orders")
	return out.Steps, err
}

// Backup writes the nodes' replicated state to w.
func (c *Client) Backup(ctx context.Context, w io.Writer) error {
	return c.Fetch(ctx, w, nil, "api", "v1", "cluster", "backup")
}
