// Package batch handles Kafka's record batch formats. It parses headers, splits fetch responses into batches, checks whether a
// broker would reject a batch, and decodes, encodes and merges records. Start with header.go, then read stamp.go.
//
// To stamp a batch is to write the lane's producer id, epoch and sequence into its header. A batch passes through if it is only
// stamped, and not decoded. It is dense if each of its offsets holds a record.
//
// The package does no I/O, holds no connection, starts no goroutine and keeps no state beyond [Codecs], which is safe for
// concurrent use.
//
// Invariants:
//   - A batch that passes through keeps every byte after its 61-byte header, and [Stamp] patches its checksum instead of
//     recomputing it. So the target broker still detects a bit that flips on the way.
//   - No batch is decoded before its checksum is verified ([Codecs.Decode]), so re-encoding cannot hide corruption.
//   - No record is skipped silently: unreadable bytes are an error that wraps [ErrCorrupt].
//
// Offsets are source offsets unless a name says otherwise. Timestamps are milliseconds since 1970, and -1 means none.
package batch
