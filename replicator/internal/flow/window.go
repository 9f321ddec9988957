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
	// QueueTime is how long a produce request may take beyond two round trips before it counts as late.
	QueueTime = 100 * time.Millisecond
)

// SendWindow bounds the produce requests and bytes that one connection has in flight. The byte limit adapts to the rate of
// responses, so that a fast connection stays full, and requests do not queue for seconds on a slow one. The zero value is
// ready to use.
type SendWindow struct {
	mu       sync.Mutex // guards everything below
	requests int
	bytes    int64
	limit    int64         // of bytes; 0 until the first response
	freed    chan struct{} // closed at the next response; nil while nothing waits for one
}

// Flight is a SendWindow's record of one request in flight.
type Flight struct {
	Size     int64
	inFlight int64 // the connection's bytes in flight when the request was sent, including Size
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

// Done records the end of a request, and adapts the byte limit. It returns the measured rate in bytes per second, and whether
// the request queued for too long with at least BacklogBytes in flight.
func (w *SendWindow) Done(f Flight, roundTrip time.Duration, now time.Time) (rate int64, slow bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.requests--
	w.bytes -= f.Size
	if w.freed != nil {
		close(w.freed)
		w.freed = nil
	}
	took := max(now.Sub(f.sent), time.Microsecond)
	allowed := 2*roundTrip + QueueTime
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

// The bounds of a fetch response's size limit, for all its lanes together.
const (
	minResponse = 128 << 10
	MaxResponse = 32 << 20
)

// FetchWindow adapts the size limit of one connection's fetch responses to their rate: large on a fast connection, and small
// on a slow one, so that a busy lane does not delay quiet ones for long. The zero value is ready to use.
type FetchWindow struct{ Limit int64 }

// Size returns the size limit for the next fetch.
func (w *FetchWindow) Size() int64 {
	if w.Limit == 0 {
		return LaneFetch
	}
	return w.Limit
}

// Done records a response, and adapts the limit. It returns the measured rate in bytes per second, and whether the response
// took longer than the round trip explains. Only a response that left a backlog can be slow: the broker may have held any
// other to wait for records.
func (w *FetchWindow) Done(size int64, took, roundTrip time.Duration, backlog bool) (rate int64, slow bool) {
	took = max(took, time.Microsecond)
	allowed := 2*roundTrip + QueueTime/2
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
