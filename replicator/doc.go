// Package replicator is the copy plane: it fetches record batches from the source's leaders, numbers them, and
// produces them to the target's leaders, each exactly once and in order.
//
// A Manager runs one link. A lane (lane.go) is one partition's state; it has no goroutine, and its parts share one lock. Its
// phases are in lifecycle.go. The manager's parts work on lanes: a record passes fetchers, preparers, the recorder, which stores
// jumps before the batches after them, mergers under a backlog, and senders. The opener finds where lanes start.
//
// Invariants, enforced in lifecycle.go, prepare.go and settle.go:
//   - a batch carries, as its sequence, the number of records that the lane copied in its term before it;
//   - nothing is sent before the opening, and the plan and the source's leader epochs up to it, are durable in the state topic;
//   - at most one batch is in flight until the first response of an opening, at most five afterwards;
//   - a batch whose outcome is unknown is sent again byte for byte, or the term ends with a seal; nothing else;
//   - all batches that a lane has in flight are on one connection;
//   - lane.mu is never held across I/O, and queue and budget locks are leaves below it.
//
// The package knows nothing of Raft, of topic configs or of groups.
package replicator
