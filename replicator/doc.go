// Package replicator copies records. It fetches record batches from the source, gives them producer sequence numbers, and
// produces them to the target, each exactly once and in order. It owns a link's claim, its terms, and the lanes' progress in
// the state topic. It knows nothing of Raft, topic configs or consumer groups.
//
// Start with manager.go: a Manager runs one link, and composes its workers. A record passes fetchers, preparers, mergers
// (under a backlog) and senders; the recorder writes the state topic, and the opener finds where lanes start. They all work on
// lanes. lane.go lists a lane's parts, and lifecycle.go has its phases.
//
// Terms:
//   - A lane is the replication of one partition, and its cursor the next offset to copy on each cluster.
//   - A term is a producer id and epoch. A seal is a transaction marker that fences older terms.
//   - An opening is one start of a lane. It has a clean end if every batch got a response before the lane stopped.
//   - The plan maps a term's nth record to its source offset, by listing the jumps. Landings do that for target offsets.
//   - An order is an operator's command, and an intent the part of it that a lane's next opening carries out.
//   - The claim is the record in the state topic that names the link's owner. An owner may run several processes, each with
//     some of the lanes; they too are called workers. An offer assigns lanes to this process.
//   - A lane drains by sending nothing new and waiting for its responses.
//   - A repair finds out which failed batches the target wrote, and keeps the term. A recovery seals first, and starts a new one.
//   - The readable end is the source's last stable offset, or its high watermark if the link reads uncommitted records.
//
// Invariants, enforced in lifecycle.go, batchbuilder.go and settle.go:
//   - a batch carries, as its sequence, the number of records that the lane copied in its term before it;
//   - nothing is sent before the opening, and the plan and the source's leader epochs up to it, are durable in the state topic;
//   - at most one batch is in flight until the first response of an opening, at most five afterwards;
//   - a batch whose outcome is unknown is sent again byte for byte, or the term ends with a seal; nothing else;
//   - all batches that a lane has in flight are on one connection;
//   - lane.mu is never held across I/O, and queue and budget locks are leaves below it.
package replicator
