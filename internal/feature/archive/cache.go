package archive

import "sync"

// cache keeps the values that were loaded last, up to a number of bytes. Concurrent calls for one key share one load.
type cache[K comparable, V []byte | *segment | cursors | Window] struct {
	limit int

	mu      sync.Mutex // guards the fields below
	entries map[K]func() (V, error)
	loaded  []sized[K] // oldest first
	bytes   int
}

type sized[K comparable] struct {
	key   K
	bytes int
}

// entryBytes is about what an entry takes besides its value.
const entryBytes = 512

func (c *cache[K, V]) get(key K, load func() (value V, bytes int, err error)) (V, error) {
	c.mu.Lock()
	entry := c.entries[key]
	if entry == nil {
		entry = sync.OnceValues(func() (V, error) {
			value, bytes, err := load()
			c.account(sized[K]{key, bytes + entryBytes}, err)
			return value, err
		})
		if c.entries == nil {
			c.entries = make(map[K]func() (V, error))
		}
		c.entries[key] = entry
	}
	c.mu.Unlock()
	return entry()
}

func (c *cache[K, V]) account(entry sized[K], err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err != nil {
		delete(c.entries, entry.key)
		return
	}
	c.loaded, c.bytes = append(c.loaded, entry), c.bytes+entry.bytes
	for ; c.bytes > c.limit && len(c.loaded) > 1; c.loaded = c.loaded[1:] {
		delete(c.entries, c.loaded[0].key)
		c.bytes -= c.loaded[0].bytes
	}
}

// has reports whether a key is loaded or being loaded.
func (c *cache[K, V]) has(key K) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.entries[key] != nil
}
