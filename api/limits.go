package api

import (
	"net/http"
	"sync"
	"time"

	"golang.org/x/time/rate"
)

// Limits of one node, which apply only with tokens. A console sends about three requests a second.
const (
	readsPerSecond, readBurst     = 100, 500 // per token
	changesPerSecond, changeBurst = 20, 100  // per token, dry runs included
	maxInFlight                   = 64       // reads, and changes, per token

	failedLoginsPerSecond, failedLoginBurst = 1, 20 // per remote address
	maxAddresses                            = 4096
	// guessDelay delays the check of every token from an address that is past its limit. If only wrong tokens were delayed, a
	// client could take the absence of a quick response for a failure, and try the next one at once.
	guessDelay = 250 * time.Millisecond
)

// limits counts requests. Each token has one quota for reads and one for changes, so that no reader delays a failover.
type limits struct {
	mu        sync.Mutex
	quotas    map[quotaKey]*quota
	addresses map[string]*rate.Limiter
}

type quotaKey struct {
	token  string
	change bool
}

type quota struct {
	rate     *rate.Limiter
	inFlight int
}

func newLimits() *limits {
	return &limits{quotas: map[quotaKey]*quota{}, addresses: map[string]*rate.Limiter{}}
}

// admit counts a request of a token until release is called. ok is false past a limit.
func (l *limits) admit(token string, change bool) (release func(), ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	q := l.quotas[quotaKey{token, change}]
	if q == nil {
		q = &quota{rate: rate.NewLimiter(readsPerSecond, readBurst)}
		if change {
			q.rate = rate.NewLimiter(changesPerSecond, changeBurst)
		}
		l.quotas[quotaKey{token, change}] = q
	}
	if q.inFlight >= maxInFlight || !q.rate.Allow() {
		return nil, false
	}
	q.inFlight++
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		q.inFlight--
	}, true
}

// failedLogin counts a wrong token; ok is false past the limit. Valid tokens from the same address, which may
// be that of a proxy, are only delayed.
func (l *limits) failedLogin(address string) (ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.addresses[address] == nil {
		if len(l.addresses) >= maxAddresses {
			clear(l.addresses)
		}
		l.addresses[address] = rate.NewLimiter(failedLoginsPerSecond, failedLoginBurst)
	}
	return l.addresses[address].Allow()
}

// delayGuess waits for guessDelay if the address is past its limit of wrong tokens.
func (l *limits) delayGuess(address string) {
	l.mu.Lock()
	failures := l.addresses[address]
	l.mu.Unlock()
	if failures == nil || failures.Tokens() >= 1 {
		return
	}
	<-time.After(guessDelay) // not until the request's context ends: a client can end that and still read the response
}

func rateLimited(w http.ResponseWriter, message, hint string) *Error {
	w.Header().Set("Retry-After", "1") // every limit allows another request within a second
	return &Error{Status: http.StatusTooManyRequests, Code: CodeRateLimited, Message: message, Hint: hint}
}
