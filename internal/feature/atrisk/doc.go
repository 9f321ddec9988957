// Package atrisk finds the copied records whose transactions may be on the target only in part. Read tracker.go first.
//
// An observation lists the source's last stable offsets, then its partitions, then their high watermarks. A transaction with a
// record below one of those last stable offsets had ended by then, so all its records are below the high watermarks. Once the
// lanes have copied that far, it is whole on the target. The records from the last stable offsets on are at risk.
//
// No batch or marker says which other partitions its transaction wrote to. So only the source can tell which of those
// transactions are partial (partial.go).
package atrisk
