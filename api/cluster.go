package api

import (
	"context"
	"io"
	"net/http"

	"lockstep/internal/model"
)

// Cluster is the answer of GET /api/v1/cluster: the nodes that share the work, as the node that leads sees them.
type Cluster struct {
	Schema int    `json:"schema"`
	ID     string `json:"id"`     // of the cluster; "" while it has none
	Node   string `json:"node"`   // that answers
	Leader string `json:"leader"` // "" while nobody leads: then nobody knows who is alive
	// Config is a hash of the settings in force that all nodes share.
	Config string `json:"config"`
	// Unassigned counts lanes that no living node has.
	Unassigned int             `json:"lanes_unassigned"`
	Members    []ClusterMember `json:"members"`
	Warnings   []string        `json:"warnings,omitempty"` // about the cluster's configuration
}

// The states of a member, the worst first.
const (
	MemberSilent   = "silent"          // the leader does not hear of it; others have its lanes
	MemberUnknown  = "unknown"         // nobody leads
	MemberConflict = "config_conflict" // its file differs from what is in force: it gets no lanes
	MemberLeaving  = "leaving"         // its process is about to end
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
	// BytesPerSecond is what its lanes moved lately, HeardSeconds how long ago the leader heard of it; null when not known.
	BytesPerSecond *float64 `json:"bytes_per_second"`
	HeardSeconds   *float64 `json:"heard_seconds"`
	Config         string   `json:"config"`             // hash of the settings in its file
	Conflict       []string `json:"conflict,omitempty"` // settings in which its file differs from what is in force
}

// ClusterOrder is what an operator wants of the cluster.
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

// ClusterKeeper is a Backend of a node that may have others beside it.
type ClusterKeeper interface {
	// Cluster tells the nodes. On a node that works alone it is a NotFound error.
	Cluster(ctx context.Context) (Cluster, error)
	ClusterOrder(ctx context.Context, o ClusterOrder) ([]model.OrderStep, error)
	// Backup writes what the nodes agreed on.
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

// Backup writes what the nodes agreed on to w.
func (c *Client) Backup(ctx context.Context, w io.Writer) error {
	return c.Fetch(ctx, w, nil, "api", "v1", "cluster", "backup")
}
