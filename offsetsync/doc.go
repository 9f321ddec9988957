// Package offsetsync stores and reads the offset map, which gives the exact target offset of every copied source record. It
// needs only the target cluster. It owns the state topic's records for lanes, gaps, seals, claims, terms, stops and pauses.
//
// [Store] writes those records. [View] consumes them and builds a [Map] for each lane. [Tail] recovers progress that was not
// stored from the target's batch headers. Read opening.go first, then lane.go; DESIGN.md has the formats. The package knows
// nothing of Kafka clients (see internal/statelog) or consumer groups.
//
// Terms:
//   - An opening is one start of a lane. Its origin is the cursor that it starts at. If several openings compete to succeed
//     the same one, the first in the state topic is valid, and the others are void.
//   - A record's count is the number of records that the lane copied before it in the same term.
//   - An opening's plan maps counts to source offsets, and its landing maps them to target offsets. Both have an entry only
//     where the offset jumps. A segment is one record of the state topic with a run of such entries.
//   - Joining plan and landing by count gives spans: runs of records with consecutive offsets on both source and target.
//   - A mark is a span of no records, at an opening's origin.
//   - A worker is the process that copies a lane. Trimming deletes state records about copies that the target has deleted.
//
// Invariants:
//   - An opening's plan and landing are append-only, and only one process writes them. Entries that a stale process adds
//     after the opening was closed are ignored.
//   - A cursor states how many plan and landing entries it depends on. A reader uses the cursor only once it has read them,
//     in whichever order compaction left them.
//   - Every snapshot that [View] returns is immutable and consistent.
//
// One goroutine consumes the state topic, until View.Run or the wait function of View.Start returns. Everything else runs in
// the callers' goroutines.
package offsetsync
