// Package loglimit counts repeated events, so that only the first ones of a burst are logged.
package loglimit

import (
	"sync"
	"time"
)

// Limiter counts events by key. A burst starts with a key's first occurrence. The zero value is ready for concurrent use.
type Limiter[K comparable] struct {
	mu     sync.Mutex // guards bursts; a leaf
	bursts map[K]burst
}

type burst struct {
	since time.Time
	n     int
}

// maxKeys bounds the memory of First, whose keys may come from the network.
const maxKeys = 1000

// Count adds an occurrence and returns the size of its burst, which lasts until Expire ends it.
func (l *Limiter[K]) Count(key K, now time.Time) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.bursts == nil {
		l.bursts = make(map[K]burst)
	}
	b, ok := l.bursts[key]
	if !ok {
		b.since = now
	}
	b.n++
	l.bursts[key] = b
	return b.n
}

// Expire ends the bursts that started at or before a time, and returns their sizes.
func (l *Limiter[K]) Expire(before time.Time) map[K]int {
	l.mu.Lock()
	defer l.mu.Unlock()
	ended := make(map[K]int)
	for key, b := range l.bursts {
		if !b.since.After(before) {
			ended[key] = b.n
			delete(l.bursts, key)
		}
	}
	return ended
}

// First reports whether an occurrence is its key's first within a window. It is for callers that never call Expire.
func (l *Limiter[K]) First(key K, now time.Time, window time.Duration) bool {
	l.mu.Lock()
	if b, ok := l.bursts[key]; !ok && len(l.bursts) >= maxKeys {
		clear(l.bursts)
	} else if ok && now.Sub(b.since) >= window {
		delete(l.bursts, key)
	}
	l.mu.Unlock()
	return l.Count(key, now) == 1
}
