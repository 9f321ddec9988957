package statelog

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"sync"
)

// Handler passes on the entries whose keys start with a kind. An error of fn stops the link.
type Handler interface {
	Handle(kind string, fn func(Entry) error)
}

// View is a Handler that can wait until it has read to the end of the topic, such as offsetsync.View.
type View interface {
	Handler
	Barrier(ctx context.Context) error
}

// Writer makes entries durable, as [Log] does.
type Writer interface {
	Put(ctx context.Context, entries ...Entry) error
}

// Table holds the newest record of each key that has been read. It stores records as JSON objects, and adds the format
// version "v":1 as their first field. Records are shared, so callers must not change their maps and slices. Its methods may be
// called from any goroutine. Get and All accept a nil table.
type Table[K comparable, R any] struct {
	keys   Keys[K]
	decode Decoder[R]

	mu      sync.Mutex // guards records; a leaf
	records map[K]R
}

// NewTable returns an empty table. Give its Read to a [Handler] before the topic is read.
func NewTable[K comparable, R any](keys Keys[K], decode Decoder[R]) *Table[K, R] {
	return &Table[K, R]{keys: keys, decode: decode, records: make(map[K]R)}
}

// Read applies an entry. It ignores the keys of other tables, so several tables can share a kind.
func (t *Table[K, R]) Read(e Entry) error {
	key, ok := t.keys.Parse(e.Key)
	if !ok {
		return nil
	}
	record, err := t.decode(e)
	if err != nil {
		return err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if record == nil {
		delete(t.records, key)
	} else {
		t.records[key] = *record
	}
	return nil
}

// Get returns the record of a key.
func (t *Table[K, R]) Get(key K) (record R, ok bool) {
	if t != nil {
		t.mu.Lock()
		defer t.mu.Unlock()
		record, ok = t.records[key]
	}
	return record, ok
}

// All returns every record, in a new map.
func (t *Table[K, R]) All() map[K]R {
	if t == nil {
		return nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return maps.Clone(t.records)
}

// Len returns the number of records.
func (t *Table[K, R]) Len() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.records)
}

// Change is an entry for [Store] or [Commit]. The table shows it once it has been read back.
type Change struct {
	Entry
	err error // of encoding
}

// Delete returns the tombstone of a key.
func (t *Table[K, R]) Delete(key K) (c Change) {
	c.Key, c.Partition = t.keys.Format(key)
	return c
}

// Set returns the change that stores a record.
func (t *Table[K, R]) Set(key K, record R) Change {
	c := t.Delete(key)
	switch fields, err := json.Marshal(record); {
	case err != nil:
		c.err = fmt.Errorf("encode state record %q: %w", c.Key, err)
	case string(fields) == "{}":
		c.Value = []byte(`{"v":1}`)
	default:
		c.Value = append([]byte(`{"v":1,`), fields[1:]...)
	}
	return c
}

// Store makes changes durable, in their order. A write error starts with "store " and what, unless that is empty.
func Store(ctx context.Context, log Writer, what string, changes ...Change) error {
	if len(changes) == 0 {
		return nil
	}
	entries := make([]Entry, len(changes))
	for i, c := range changes {
		if entries[i] = c.Entry; c.err != nil {
			return c.err
		}
	}
	err := log.Put(ctx, entries...)
	if err != nil && what != "" {
		return fmt.Errorf("store %s: %w", what, err)
	}
	return err
}

// Commit is [Store] that returns when the view's tables show the changes.
func Commit(ctx context.Context, log Writer, view View, what string, changes ...Change) error {
	if err := Store(ctx, log, what, changes...); err != nil || len(changes) == 0 {
		return err
	}
	return view.Barrier(ctx)
}
