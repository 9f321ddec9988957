package bucket

import (
	"errors"
	"sync"
	"time"
)

// Stall describes requests of which none makes progress.
type Stall struct {
	Since time.Time // zero if no request is open
	Cause error     // of the last failed attempt since then, or nil
}

// Stall returns since when the open requests have neither sent nor received anything.
func (b *Bucket) Stall() Stall {
	b.requests.mu.Lock()
	defer b.requests.mu.Unlock()
	if b.requests.open == 0 {
		return Stall{}
	}
	return b.requests.stall
}

// openRequests watches a bucket's requests together, since one of many uploads can wait for the others.
type openRequests struct {
	mu    sync.Mutex // guards the fields below
	open  int
	stall Stall
}

func (r *openRequests) begin() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.open++
	if r.stall.Since.IsZero() {
		r.stall.Since = time.Now()
	}
}

func (r *openRequests) progress() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.open > 0 { // a client can still read a body after the response
		r.stall = Stall{Since: time.Now()}
	}
}

func (r *openRequests) failed(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.stall.Cause = err
}

// end lets the next request continue the stall of one that got no response.
func (r *openRequests) end(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.open--
	switch {
	case errors.Is(err, errUnreachable):
	case r.open == 0:
		r.stall = Stall{}
	default:
		r.stall = Stall{Since: time.Now()}
	}
}
