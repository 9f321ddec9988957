//go:build !failpoint

package replicator

// firstCount is the record count, and so the sequence, at which new lanes start. Only a test build changes it.
func firstCount() int64 { return 0 }

// stressed is false; a test build may merge and spread without a reason.
func stressed() bool { return false }
