package schemas

import (
	"context"
	"sync"
	"time"
)

// errorLifetime is how long a failed lookup is repeated from memory, so that many lanes or records make one request.
const errorLifetime = time.Second

// cache holds values that never change, up to a total weight. It loads each key once at a time.
type cache[K comparable, V any] struct {
	load  loader[K, V] // for get
	limit int

	mu      sync.RWMutex // guards the fields below
	entries map[K]*cached[V]
	loading map[K]chan struct{}
	weight  int
}

type loader[K comparable, V any] func(context.Context, K) (value V, weight int, err error)

type cached[V any] struct {
	value   V
	weight  int
	err     error
	expires time.Time // of an error
}

// entryWeight is about the bytes that an entry takes besides its value.
const entryWeight = 256

func newCache[K comparable, V any](limit int, load loader[K, V]) *cache[K, V] {
	return &cache[K, V]{load: load, limit: limit, entries: make(map[K]*cached[V]), loading: make(map[K]chan struct{})}
}

// get returns a cached value even if ctx has ended.
func (c *cache[K, V]) get(ctx context.Context, key K) (V, error) { return c.getWith(ctx, key, c.load) }

// peek returns a value if it is cached.
func (c *cache[K, V]) peek(key K) (none V, ok bool) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	if e := c.entries[key]; e != nil && e.err == nil {
		return e.value, true
	}
	return none, false
}

// getWith is get for a value that cannot be loaded from its key alone.
func (c *cache[K, V]) getWith(ctx context.Context, key K, load loader[K, V]) (none V, _ error) {
	for {
		c.mu.RLock()
		e := c.entries[key]
		c.mu.RUnlock()
		if e != nil && (e.err == nil || time.Now().Before(e.expires)) {
			return e.value, e.err
		}
		if err := ctx.Err(); err != nil {
			return none, err
		}
		c.mu.Lock()
		done, busy := c.loading[key]
		changed := c.entries[key] != e
		if !busy && !changed {
			c.loading[key] = make(chan struct{})
		}
		c.mu.Unlock()
		switch {
		case changed:
		case busy:
			select {
			case <-done:
			case <-ctx.Done():
			}
		default:
			return c.fill(ctx, key, load)
		}
	}
}

func (c *cache[K, V]) fill(ctx context.Context, key K, load loader[K, V]) (V, error) {
	value, weight, err := load(ctx, key)
	c.mu.Lock()
	defer c.mu.Unlock()
	close(c.loading[key])
	delete(c.loading, key)
	if err != nil && ctx.Err() != nil {
		return value, err // says nothing about the registry
	}
	c.removeLocked(key)
	weight += entryWeight
	for other := range c.entries { // in random order
		if c.weight+weight <= c.limit {
			break
		}
		c.removeLocked(other)
	}
	c.entries[key] = &cached[V]{value, weight, err, time.Now().Add(errorLifetime)}
	c.weight += weight
	return value, err
}

func (c *cache[K, V]) remove(key K) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.removeLocked(key)
}

func (c *cache[K, V]) removeLocked(key K) {
	if e := c.entries[key]; e != nil {
		c.weight -= e.weight
		delete(c.entries, key)
	}
}
