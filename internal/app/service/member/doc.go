// Package member is a node's part in a cluster of several: it spreads lanes over the nodes, runs leader-only tasks on the leader,
// and carries calls between the nodes. It knows a link only as a Link.
package member
