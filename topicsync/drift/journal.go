package drift

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"time"

	"lockstep/internal/statelog"
)

// StateReader delivers the records of a link's state topic to handlers; see offsetsync.View.
type StateReader interface {
	Handle(kind string, fn func(statelog.Entry) error)
}

// StateWriter makes records of a link's state topic durable; see statelog.Log.
type StateWriter interface {
	Put(ctx context.Context, entries ...statelog.Entry) error
}

// Format says how one kind of record is keyed in the state topic. Values are JSON objects with their version in "v".
type Format[K comparable] struct {
	Kind    string // the first part of each key
	Shape   string // the other parts, for error messages, such as "TOPIC"
	Version int
	Key     func(K) (key string, partition int32)
	Parse   func(key string) (K, bool)
}

// Journal holds the newest record of each key of one kind. The order of the state topic decides, whichever node wrote a
// record; a write of this process counts from the moment it is durable, before the view has read it back. Records are shared,
// so callers must not change their maps and slices. Its methods may be called from any goroutine.
type Journal[K comparable, R any] struct {
	format Format[K]
	log    StateWriter

	mu     sync.Mutex            // guards the fields below
	logged *statelog.Table[K, R] // the records that the view has read
	unread map[K][]*write[R]     // this process's writes that the view has not read yet, oldest first
}

// write is a record that this process sent to the state topic.
type write[R any] struct {
	record  *R        // nil for a tombstone
	value   []byte    // as encoded, to recognise the write when the view reads it
	at      time.Time // when the write returned
	durable bool
}

// readBackTimeout is how long a write takes precedence over other records that the view reads for its key. The view never
// reads a write back if another node overwrote it and compaction removed it first.
const readBackTimeout = time.Minute

// NewJournal returns a journal that follows the view. It has to be called before the view runs, and is complete after the
// view's first Barrier.
func NewJournal[K comparable, R any](view StateReader, log StateWriter, format Format[K]) *Journal[K, R] {
	logged := statelog.NewTable(statelog.Keys[K]{Format: format.Key, Parse: format.Parse}, statelog.Strict[R](statelog.Version(format.Version).Unmarshal))
	j := &Journal[K, R]{format: format, log: log, logged: logged, unread: make(map[K][]*write[R])}
	view.Handle(format.Kind, j.read)
	return j
}

// read applies a record from the view. If this process wrote it, that write and all earlier ones of the key leave unread.
func (j *Journal[K, R]) read(e statelog.Entry) error {
	key, ok := j.format.Parse(e.Key)
	if !ok {
		return fmt.Errorf("state record %q: want %s/%s", e.Key, j.format.Kind, j.format.Shape)
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	if err := j.logged.Read(e); err != nil {
		return err
	}
	writes := j.unread[key]
	j.unread[key] = writes[1+slices.IndexFunc(writes, func(w *write[R]) bool { return bytes.Equal(w.value, e.Value) }):]
	j.dropLocked(key, func(w *write[R]) bool { return w.durable && time.Since(w.at) > readBackTimeout })
	return nil
}

// dropLocked stops waiting for some writes of a key.
func (j *Journal[K, R]) dropLocked(key K, drop func(*write[R]) bool) {
	j.unread[key] = slices.DeleteFunc(j.unread[key], drop)
	if len(j.unread[key]) == 0 {
		delete(j.unread, key)
	}
}

// Get returns the record of a key.
func (j *Journal[K, R]) Get(key K) (record R, ok bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, w := range slices.Backward(j.unread[key]) {
		switch {
		case w.durable && w.record == nil:
			return record, false
		case w.durable:
			return *w.record, true
		}
	}
	return j.logged.Get(key)
}

// All returns every record.
func (j *Journal[K, R]) All() map[K]R {
	j.mu.Lock()
	defer j.mu.Unlock()
	records := j.logged.All()
	for key, writes := range j.unread {
		for _, w := range writes {
			if w.durable && w.record == nil {
				delete(records, key)
			} else if w.durable {
				records[key] = *w.record
			}
		}
	}
	return records
}

// Put makes records durable and then visible to Get and All; nil deletes a key. After an error, records that did reach the
// state topic become visible when the view reads them.
func (j *Journal[K, R]) Put(ctx context.Context, records map[K]*R) error {
	if len(records) == 0 {
		return nil
	}
	entries := make([]statelog.Entry, 0, len(records))
	writes := make(map[K]*write[R], len(records))
	for key, record := range records {
		var e statelog.Entry
		e.Key, e.Partition = j.format.Key(key)
		if record != nil {
			var err error
			e.Value, err = json.Marshal(record)
			if err != nil {
				return fmt.Errorf("encode state record %q: %w", e.Key, err)
			}
		}
		entries = append(entries, e)
		writes[key] = &write[R]{record: record, value: e.Value}
	}
	j.mu.Lock()
	for key, w := range writes { // before they are sent: the view may read them before Put returns
		j.unread[key] = append(j.unread[key], w)
	}
	j.mu.Unlock()
	err := j.log.Put(ctx, entries...)
	j.mu.Lock()
	defer j.mu.Unlock()
	for key, w := range writes {
		w.durable = err == nil
		w.at = time.Now()
		if err != nil {
			j.dropLocked(key, func(o *write[R]) bool { return o == w })
		}
	}
	if err != nil {
		return fmt.Errorf("store %d %s records: %w", len(entries), j.format.Kind, err)
	}
	return nil
}
