package flow

import (
	"sync/atomic"
	"time"
)

// Throttle remembers when a broker's quota last asked to wait, and how long. The client obeys by itself; this is for
// status, and keeps the wait from being taken for an error. The zero value is ready to use.
type Throttle struct {
	at     atomic.Int64 // unix nanoseconds
	millis atomic.Int32
}

// throttleShown is how long a quota's wait is shown after the broker last asked for one.
const throttleShown = 10 * time.Second

// Recent returns the wait that the broker asked for in the last seconds, 0 for none.
func (t *Throttle) Recent(now time.Time) time.Duration {
	wait := time.Duration(t.millis.Load()) * time.Millisecond
	if at := t.at.Load(); at == 0 || now.Sub(time.Unix(0, at)) > throttleShown+wait {
		return 0
	}
	return wait
}

// Set records a response that asks for a wait.
func (t *Throttle) Set(millis int32, now time.Time) {
	t.millis.Store(millis)
	t.at.Store(now.UnixNano())
}

// Moment is when something last happened. The zero value is "never".
type Moment struct{ nanos atomic.Int64 }

// Set records that it happened now.
func (t *Moment) Set(now time.Time) { t.nanos.Store(now.UnixNano()) }

// Within reports whether it happened less than d ago.
func (t *Moment) Within(now time.Time, d time.Duration) bool {
	at := t.nanos.Load()
	return at != 0 && now.Sub(time.Unix(0, at)) < d
}
