// Package member connects the service's links to a cluster of several nodes. It owns this node's cluster.Node, runs the
// leader-only tasks, and routes API requests and operators' commands ("orders") to the right node. It knows a link only as a Link.
//
// The leader offers a link's lanes to the cluster, which assigns each to an owner in its replicated state, the view. On every
// node, one worker for each link starts and stops lanes to match the view.
//
// Read member.go first, then placement.go for the leader's side and worker.go for the owner's.
package member
