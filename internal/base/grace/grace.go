// Package grace decides when a failure has lasted long enough to report. Kafka moves leaders and coordinators within seconds,
// as in every rolling restart, and requests fail meanwhile without any need for an operator.
package grace

import "time"

// Period is how long a failure may last before it is reported.
const Period = 10 * time.Second

// Failure tracks one operation that is repeated and may fail. The zero value is an operation that works. It is not safe for
// concurrent use.
type Failure struct {
	since    time.Time // of the first failure in a row
	reported bool
	kind     string // what was reported
}

// Failed records a failure, and returns true when it is to be reported: once it has lasted for Period, or at once if it is not
// transient. After that it returns true only when kind changes.
func (f *Failure) Failed(now time.Time, kind string, transient bool) bool {
	if f.since.IsZero() {
		f.since = now
	}
	if f.reported && f.kind == kind || !f.reported && transient && now.Sub(f.since) < Period {
		return false
	}
	f.reported, f.kind = true, kind
	return true
}

// Ended records a success. If the failure before it was reported, it returns for how long that lasted, and otherwise 0.
func (f *Failure) Ended(now time.Time) (lasted time.Duration) {
	if f.reported {
		lasted = max(now.Sub(f.since).Round(time.Second), time.Second)
	}
	*f = Failure{}
	return lasted
}

// Observe is Failed for any error that is taken to be transient, and Ended for nil.
func (f *Failure) Observe(now time.Time, err error) (report, recovered bool) {
	if err == nil {
		return false, f.Ended(now) > 0
	}
	return f.Failed(now, "", true), false
}

// Pending reports whether the operation fails and that is not reported yet.
func (f *Failure) Pending() bool { return !f.since.IsZero() && !f.reported }
