package topicsync

import (
	"lockstep/internal/base/grace"
	"lockstep/topicsync/drift"
)

// passFailures tracks, for each kind, the Keeper's passes that failed in a row.
type passFailures map[drift.Kind]grace.Failure

// isTransientFailure reports whether a pass failed without a remedy for the operator, so that a retry may fix it.
func isTransientFailure(o drift.Outcome) bool { return o.Blocks() && o.Remedy == "" }

// suppressTransient replaces the transient failures in now by the outcomes of was until they have lasted for the grace period, so that a
// broker's restart shows neither in the log nor in the failover verdict. A nil passFailures replaces nothing.
func (fs passFailures) suppressTransient(was, now Report) {
	if fs == nil {
		return
	}
	for kind, o := range now.Outcomes {
		if !isTransientFailure(o) {
			delete(fs, kind)
			continue
		}
		f := fs[kind]
		f.Failed(now.At, "", true)
		fs[kind] = f
		if before, known := was.Outcomes[kind]; known && f.Pending() {
			now.Outcomes[kind] = before
		}
	}
}

// pending reports whether a failure is still within its grace period.
func (fs passFailures) pending() bool {
	for _, f := range fs {
		if f.Pending() {
			return true
		}
	}
	return false
}
