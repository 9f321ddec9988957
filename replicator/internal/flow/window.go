package flow

import (
	"context"
	"sync"
	"time"
)

// The bounds of a SendWindow.
const (
	// A connection has at least minRequests produce requests in flight when there is that much to send, so that the broker finds
	// the next one waiting. It has at most nearRequests, and one more for each RequestEvery of round trip, up to MaxRequests: few
	// enough that requests fill up under load, many enough that a quiet lane does not wait a round trip for its turn.
	minRequests  = 2
	nearRequests = 5
	MaxRequests  = 32
	RequestEvery = 5 * time.Millisecond
	// RequestBytes is the size at which a produce request is full.
	RequestBytes = 768 << 10
	// firstWindow is the bytes that a new connection may have in flight.
	firstWindow = 1 << 20
	// QueueTime is how long a request may wait behind others on its connection, besides a round trip.
	QueueTime = 100 * time.Millisecond
)

// SendWindow bounds what one connection has in flight. The bound in bytes follows the rate at which responses come, so that a fast
// connection is kept full, and requests do not queue for seconds on a slow one. The zero value is ready to use.
type SendWindow struct {
	mu       sync.Mutex // guards everything below
	requests int
	bytes    int64
	limit    int64         // of bytes; 0 until the first response
	freed    chan struct{} // closed at the next response; nil while nothing waits for one
}

// Flight is what a window notes of a request.
type Flight struct {
	Size     int64
	inFlight int64 // bytes in flight once it was sent, its own included
	sent     time.Time
}

// Await waits until another request may be sent, and reports whether it had to wait. It returns early when ctx ends.
func (w *SendWindow) Await(ctx context.Context, roundTrip time.Duration) (waited bool) {
	for ctx.Err() == nil {
		freed := w.full(roundTrip)
		if freed == nil {
			break
		}
		waited = true
		select {
		case <-freed:
		case <-ctx.Done():
		}
	}
	return waited
}

// full returns nil when there is room for a request, else a channel that is closed at the next response.
func (w *SendWindow) full(roundTrip time.Duration) <-chan struct{} {
	w.mu.Lock()
	defer w.mu.Unlock()
	limit := w.limit
	if limit == 0 {
		limit = firstWindow
	}
	requestLimit := min(nearRequests+int(roundTrip/RequestEvery), MaxRequests)
	if w.requests < minRequests || w.requests < requestLimit && w.bytes < limit {
		return nil
	}
	if w.freed == nil {
		w.freed = make(chan struct{})
	}
	return w.freed
}

// Sent records a request. Its Flight must be passed to Done.
func (w *SendWindow) Sent(size int64, now time.Time) Flight {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.requests++
	w.bytes += size
	return Flight{Size: size, inFlight: w.bytes, sent: now}
}

// Done ends a flight. It returns the rate in bytes per second that the flight shows, and whether it queued for too long.
func (w *SendWindow) Done(f Flight, roundTrip time.Duration, now time.Time) (rate int64, slow bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.requests--
	w.bytes -= f.Size
	if w.freed != nil {
		close(w.freed)
		w.freed = nil
	}
	took, allowed := max(now.Sub(f.sent), time.Microsecond), 2*roundTrip+QueueTime
	rate = int64(float64(f.inFlight) / took.Seconds())
	fits := int64(float64(rate) * allowed.Seconds())
	if w.limit == 0 {
		w.limit = firstWindow
	}
	if took <= allowed {
		w.limit = max(w.limit, min(fits, 4*f.inFlight))
		return rate, false
	}
	w.limit = max(fits, w.limit*3/4, 1) // one late response may be a pause of the broker
	return rate, f.inFlight >= BacklogBytes
}

// The bounds of what one fetch asks for, over all its lanes.
const (
	minResponse = 128 << 10
	MaxResponse = 32 << 20
)

// FetchWindow sizes one connection's fetch responses by the rate at which they come: large on a fast connection, and on a slow one so
// small that quiet lanes do not wait long behind a busy one. The zero value is ready to use.
type FetchWindow struct{ Limit int64 }

// Size is the most that the next fetch asks for.
func (w *FetchWindow) Size() int64 {
	if w.Limit == 0 {
		return LaneFetch
	}
	return w.Limit
}

// Done takes a response. It returns the rate in bytes per second that the response shows, and whether it spent more time on the
// connection than a round trip explains. Only a response that left a backlog tells that: any other may have waited for records.
func (w *FetchWindow) Done(size int64, took, roundTrip time.Duration, backlog bool) (rate int64, slow bool) {
	took, allowed := max(took, time.Microsecond), 2*roundTrip+QueueTime/2
	rate = int64(float64(size) / took.Seconds())
	fits := int64(float64(rate) * 2 * allowed.Seconds())
	switch {
	case took <= 2*allowed:
		w.Limit = min(max(w.Size(), min(fits, 4*size)), MaxResponse)
	case backlog:
		w.Limit = max(fits, w.Size()/2, minResponse)
	}
	return rate, backlog && took > allowed && size >= minResponse/2
}

// Failed halves the size: a response that is too large for its connection runs into the client's timeout.
func (w *FetchWindow) Failed() { w.Limit = max(w.Size()/2, minResponse) }
