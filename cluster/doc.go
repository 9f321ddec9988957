// Package cluster joins Lockstep nodes into a Raft cluster, whose leader assigns lanes to the members. It owns the data
// directory's lock, the Raft log and the peer port, and knows nothing of Kafka. A node that runs alone uses only Open.
//
// The view is the replicated state: members, lane assignments and the active configuration. A command is one Raft entry, which
// changes the view. A report is a member's heartbeat to the leader. A lane's epoch is the Raft index of its assignment. In a
// planned move, a lane's owner stops it cleanly before the next owner gets it.
//
// Read state.go first, then apply.go for the commands, node.go for a node's goroutines, and lead.go for the leader's planner.
// DESIGN.md explains why this is safe.
package cluster
