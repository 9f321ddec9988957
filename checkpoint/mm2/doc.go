// Package mm2 writes MirrorMaker 2's internal topics for a link, so that their readers keep working: Java's MirrorClient
// and RemoteClusterUtils, the console formatters, and a MirrorMaker that takes over again.
//
//   - Checkpoints, on the target, hold the source groups' committed offsets and their translations.
//   - Offset syncs, on the target or the source, pair a record's source (upstream) and target (downstream) offsets.
//     MirrorMaker's translation from them is coarse, but never higher than the exact one.
//   - Heartbeats, on the target, show that the link is running. With a replication policy they are also written to the source
//     if it accepts them, and the source's heartbeats topics are copied, so that readers can count the hops of a chain.
//
// Read writer.go first: [Writer] receives each pass (one round of group sync) and writes the changes, with one goroutine per
// topic. The formats ([Checkpoint], [OffsetSync], [Heartbeat]) and the decisions on which records to write need no I/O.
package mm2
