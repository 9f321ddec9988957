// Package statelog owns the state topic lockstep.<link>.state on the target: its topic configs, the order in which entries
// (its records) are written, and reading all of them from the start. Read log.go first, then put.go and follow.go.
//
// It knows keys and bytes, not what they mean. A package that needs only the newest JSON record of each key uses a [Table].
//
// Readers of the state rely on these invariants:
//   - within a partition, the entries of one Put, and those of consecutive Puts, are written in order and without duplicates;
//   - Follow delivers a partition's entries in log order, each once, and stops with an error rather than skip one;
//   - Barrier returns when every entry that was in the log at the time of the call has been delivered, even if
//     compaction has left offsets without a record at the end of the log.
//
// Goroutines: the producing client runs its own; Follow and Start call the given
// function from one goroutine and have at most one short goroutine per broker for an outstanding fetch.
package statelog
