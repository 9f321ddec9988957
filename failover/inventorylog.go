package failover

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"sync"

	"lockstep/internal/statelog"
)

// Keys of the inventory in the state topic, all in the link's partition:
//
//	source/topic/NAME    a SourceTopic
//	source/group/NAME    a SourceGroup
//	source/listed        which of the two lists exist; written after their records
const (
	kindSource = "source"

	keyTopic  = "topic"
	keyGroup  = "group"
	keyListed = "listed"
)

type topicRecord struct {
	V int `json:"v"`
	SourceTopic
}

type groupRecord struct {
	V int `json:"v"`
	SourceGroup
}

type listedRecord struct {
	V           int    `json:"v"`
	Topics      bool   `json:"topics,omitempty"`
	Groups      bool   `json:"groups,omitempty"`
	GroupsError string `json:"groups_error,omitempty"`
}

// maxUnsynced bounds the unsynced offsets in one group's record, so that it stays below a megabyte. Their first ones are
// enough to name the group in the verdict.
const maxUnsynced = 2000

// InventoryLog keeps a link's Inventory in its state topic, for the day the source is gone. Its methods may be called from any
// goroutine, Store from one at a time.
type InventoryLog struct {
	view View
	log  Writer

	mu     sync.Mutex // guards the fields below
	topics map[string]SourceTopic
	groups map[string]SourceGroup
	listed listedRecord
}

// NewInventoryLog returns the inventory log of the view's link. It has to be called before the view runs.
func NewInventoryLog(view View, log Writer) *InventoryLog {
	l := &InventoryLog{view: view, log: log, topics: map[string]SourceTopic{}, groups: map[string]SourceGroup{}}
	view.Handle(kindSource, l.read)
	return l
}

func (l *InventoryLog) read(e statelog.Entry) error {
	parts, _ := statelog.SplitKey(e.Key)
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case len(parts) == 2 && parts[1] == keyListed:
		return decode(e, func(r listedRecord) int { return r.V }, func(r listedRecord) { l.listed = r }, func() { l.listed = listedRecord{} })
	case len(parts) == 3 && parts[1] == keyTopic:
		return decode(e, func(r topicRecord) int { return r.V }, func(r topicRecord) { l.topics[parts[2]] = r.SourceTopic }, func() { delete(l.topics, parts[2]) })
	case len(parts) == 3 && parts[1] == keyGroup:
		return decode(e, func(r groupRecord) int { return r.V }, func(r groupRecord) { l.groups[parts[2]] = r.SourceGroup }, func() { delete(l.groups, parts[2]) })
	}
	return nil
}

// Stored returns the inventory as the state topic has it. A nil log has the empty one.
func (l *InventoryLog) Stored() (inv Inventory) {
	if l == nil {
		return inv
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if inv.GroupsError = l.listed.GroupsError; l.listed.Topics {
		inv.Topics = maps.Clone(l.topics)
	}
	if l.listed.Groups {
		inv.Groups = maps.Clone(l.groups)
	}
	return inv
}

// Store writes what differs between inv and the stored inventory, and returns when Stored shows it.
func (l *InventoryLog) Store(ctx context.Context, inv Inventory) error {
	entries, err := l.changes(inv)
	if err != nil || len(entries) == 0 {
		return err
	}
	if err := l.log.Put(ctx, entries...); err != nil {
		return fmt.Errorf("store the source's topics and groups: %w", err)
	}
	return l.view.Barrier(ctx)
}

func (l *InventoryLog) changes(inv Inventory) ([]statelog.Entry, error) {
	groups := maps.Clone(inv.Groups)
	for name, g := range groups {
		g.Unsynced = g.Unsynced[:min(len(g.Unsynced), maxUnsynced)]
		groups[name] = g
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	entries, err := changed(keyTopic, l.topics, inv.Topics, func(a, b SourceTopic) bool { return a == b }, func(t SourceTopic) ([]byte, error) {
		return json.Marshal(topicRecord{recordVersion, t})
	})
	if err != nil {
		return nil, err
	}
	more, err := changed(keyGroup, l.groups, groups, SourceGroup.equal, func(g SourceGroup) ([]byte, error) {
		return json.Marshal(groupRecord{recordVersion, g})
	})
	if err != nil {
		return nil, err
	}
	entries = append(entries, more...)
	listed := listedRecord{recordVersion, inv.Topics != nil, inv.Groups != nil, inv.GroupsError}
	if listed == l.listed {
		return entries, nil
	}
	value, err := json.Marshal(listed)
	return append(entries, statelog.Entry{Partition: statelog.LinkPartition, Key: statelog.Key(kindSource, keyListed), Value: value}), err
}

// changed returns the records and tombstones that turn the stored list into the next one.
func changed[T SourceTopic | SourceGroup](list string, stored, next map[string]T, equal func(a, b T) bool, encode func(T) ([]byte, error)) ([]statelog.Entry, error) {
	var names []string
	for name, v := range next {
		if was, ok := stored[name]; !ok || !equal(was, v) {
			names = append(names, name)
		}
	}
	for name := range stored {
		if _, ok := next[name]; !ok {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	entries := make([]statelog.Entry, len(names))
	for i, name := range names {
		entries[i] = statelog.Entry{Partition: statelog.LinkPartition, Key: statelog.Key(kindSource, list, name)}
		if v, ok := next[name]; ok {
			var err error
			if entries[i].Value, err = encode(v); err != nil {
				return nil, err
			}
		}
	}
	return entries, nil
}
