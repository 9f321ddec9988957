package flow

import (
	"sync/atomic"
	"time"
)

// Throttle records the last throttle time that a broker returned for a quota. The Kafka client does the waiting. This record
// is for status, and keeps the delay from being treated as an error. The zero value is ready to use.
type Throttle struct {
	at     atomic.Int64 // unix nanoseconds
	millis atomic.Int32
}

// throttleShown is how long a throttle is still reported after it has ended.
const throttleShown = 10 * time.Second

// Recent returns the last throttle time, or 0 if that throttle ended more than throttleShown ago.
func (t *Throttle) Recent(now time.Time) time.Duration {
	wait := time.Duration(t.millis.Load()) * time.Millisecond
	if at := t.at.Load(); at == 0 || now.Sub(time.Unix(0, at)) > throttleShown+wait {
		return 0
	}
	return wait
}

// Set records a response's throttle time.
func (t *Throttle) Set(millis int32, now time.Time) {
	t.millis.Store(millis)
	t.at.Store(now.UnixNano())
}

// Moment is the time of an event's last occurrence. It is safe for concurrent use. The zero value means "never".
type Moment struct{ nanos atomic.Int64 }

// Set records that the event happened at now.
func (t *Moment) Set(now time.Time) { t.nanos.Store(now.UnixNano()) }

// Within reports whether the event happened less than d before now.
func (t *Moment) Within(now time.Time, d time.Duration) bool {
	at := t.nanos.Load()
	return at != 0 && now.Sub(time.Unix(0, at)) < d
}
