// Package reads tracks the partitions that the source's groups read without a committed offset. Some consumers, such as
// librdkafka's, commit only where they have read a record, and share groups never commit. The sync has nothing to copy for those
// partitions, so a failover needs this list, also when the source is down.
//
// All of it is optional work: what cannot be read stays as it was. Start with tracker.go.
package reads

import (
	"context"
	"maps"
	"slices"
	"time"

	"lockstep/checkpoint"
	"lockstep/internal/statelog"
)

// Group is the stored record of a group with at least one such partition.
type Group struct {
	// Partitions are sorted by topic and partition.
	Partitions []Partition `json:"partitions"`
	// Share says that it is a share group.
	Share bool `json:"share,omitempty"`
	// Since is when its members were first seen, and Gone since when the source has not listed it.
	Since time.Time `json:"since,omitzero"`
	Gone  time.Time `json:"gone,omitzero"`
	// Commits says that it has committed offsets in other partitions.
	Commits bool `json:"commits,omitempty"`
	// Settled says that it has had the time for its first commit, or has made it.
	Settled bool `json:"settled,omitempty"`
	// Blocked says that the target would reject a commit, because the group has members or another type there.
	Blocked bool `json:"blocked,omitempty"`
}

// Partition is a source partition in which a group has no committed offset.
type Partition struct {
	Topic     string `json:"t"`
	Partition int32  `json:"p"`
	// Offset is the partition's end offset when the assignment was first seen, or a share group's start offset.
	Offset int64 `json:"o"`
	// OnTarget says that the group has a committed offset in the mirror, or a member that reads it.
	OnTarget bool `json:"on_target,omitempty"`
}

// Key returns the partition's name on the source.
func (p Partition) Key() checkpoint.Key {
	return checkpoint.Key{Topic: p.Topic, Partition: p.Partition}
}

func (g Group) equal(o Group) bool {
	return slices.Equal(g.Partitions, o.Partitions) && g.Since.Equal(o.Since) && g.Gone.Equal(o.Gone) &&
		g.Share == o.Share && g.Commits == o.Commits && g.Settled == o.Settled && g.Blocked == o.Blocked
}

// Log stores the groups in the state topic, by their names on the source. A damaged or newer record counts as none.
type Log struct {
	view  statelog.View
	log   statelog.Writer
	table *statelog.Table[string, Group]
}

// NewLog returns an empty log. The handler of the keys' kind has to call its Read.
func NewLog(keys statelog.Keys[string], view statelog.View, log statelog.Writer) *Log {
	return &Log{view: view, log: log, table: statelog.NewTable(keys, statelog.Lenient[Group])}
}

// Read applies an entry of the state topic, and ignores those of other tables.
func (l *Log) Read(e statelog.Entry) error { return l.table.Read(e) }

// All returns the stored groups. A nil log has none.
func (l *Log) All() map[string]Group {
	if l == nil {
		return nil
	}
	return l.table.All()
}

// Store writes what differs between next and the stored groups, and returns when All shows it.
func (l *Log) Store(ctx context.Context, next map[string]Group) error {
	var changes []statelog.Change
	stored := l.All()
	for _, name := range slices.Sorted(maps.Keys(next)) {
		if !next[name].equal(stored[name]) {
			changes = append(changes, l.table.Set(name, next[name]))
		}
		delete(stored, name)
	}
	for _, name := range slices.Sorted(maps.Keys(stored)) {
		changes = append(changes, l.table.Delete(name))
	}
	return statelog.Commit(ctx, l.log, l.view, "the partitions that groups read without a commit", changes...)
}
