package statelog

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"strings"
	"sync"
)

// memory holds the newest entry of each key in [LinkPartition] whose kind is in Options.Remember.
type memory struct {
	mu     sync.Mutex // guards newest; a leaf
	newest map[string]Entry
}

func (m *memory) reset() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.newest = make(map[string]Entry)
}

func (m *memory) add(kinds []string, entries []Entry) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, e := range entries {
		if e.Partition != LinkPartition {
			continue
		}
		switch kind, _, _ := strings.Cut(e.Key, "/"); {
		case !slices.Contains(kinds, kind):
		case e.Value == nil:
			delete(m.newest, e.Key)
		default:
			e.Value = bytes.Clone(e.Value) // or it would retain the whole fetch response
			m.newest[e.Key] = e
		}
	}
}

// Remembered returns the entries of the kinds in Options.Remember that the latest Follow has read, in log order.
func (l *Log) Remembered() []Entry {
	l.memory.mu.Lock()
	defer l.memory.mu.Unlock()
	return slices.SortedFunc(maps.Values(l.memory.newest), func(a, b Entry) int { return cmp.Compare(a.Offset, b.Offset) })
}

// Lost returns the entries from before a truncation whose keys now have no value, or an earlier one. Offsets alone cannot tell:
// a write after the truncation reuses the offsets of the lost records.
func Lost(before, now []Entry) []Entry {
	stored := make(map[string]Entry, len(now))
	for _, e := range now {
		stored[e.Key] = e
	}
	return slices.DeleteFunc(slices.Clone(before), func(e Entry) bool {
		s, ok := stored[e.Key]
		return ok && (bytes.Equal(s.Value, e.Value) || cmp.Or(s.Time.Compare(e.Time), cmp.Compare(s.Offset, e.Offset)) > 0)
	})
}
