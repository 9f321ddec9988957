package failover

import (
	"bytes"
	"cmp"
	"context"
	"maps"
	"slices"

	"lockstep/internal/feature/members"
	"lockstep/internal/feature/reads"
	"lockstep/internal/statelog"
)

// Keys of the inventory in the state topic, all in the link's partition:
//
//	source/topic/NAME    a SourceTopic
//	source/group/NAME    a SourceGroup
//	source/members/NAME  a membersRecord
//	source/reads/NAME    a reads.Group
//	source/clients/NAME  a members.Group
//	source/listed        which of the two lists exist, and the Evidence; written after their records
const (
	kindSource = "source"

	keyTopic   = "topic"
	keyGroup   = "group"
	keyMembers = "members"
	keyReads   = "reads"
	keyClients = "clients"
	keyListed  = "listed"
)

// listedRecord tells an empty list of topics or groups from one that was never read.
type listedRecord struct {
	Topics      bool     `json:"topics,omitempty"`
	Groups      bool     `json:"groups,omitempty"`
	GroupsError string   `json:"groups_error,omitempty"`
	Evidence    Evidence `json:"evidence,omitzero"`
}

// membersRecord is apart from SourceGroup, where earlier releases would take it for the empty entry of an unreadable group.
type membersRecord struct {
	Kind MemberKind `json:"kind"`
}

// maxUnsynced bounds the unsynced offsets in one group's record, so that it stays below a megabyte. Their first ones are
// enough to name the group in the verdict.
const maxUnsynced = 2000

// InventoryLog stores a link's Inventory in its state topic, for use when the source is down. Its methods may be called from
// any goroutine, Store from one at a time.
type InventoryLog struct {
	view View
	log  Writer

	topics  *statelog.Table[string, SourceTopic]
	groups  *statelog.Table[string, SourceGroup]
	members *statelog.Table[string, membersRecord]
	listed  *statelog.Table[statelog.Only, listedRecord]
	clients *statelog.Table[string, members.Group]
	reads   *reads.Log
}

// NewInventoryLog returns the inventory log of the view's link. It has to be called before the view runs.
func NewInventoryLog(view View, log Writer) *InventoryLog {
	l := &InventoryLog{view: view, log: log,
		topics:  statelog.NewTable(statelog.Named(kindSource, keyTopic), statelog.Strict[SourceTopic](unmarshal)),
		groups:  statelog.NewTable(statelog.Named(kindSource, keyGroup), statelog.Strict[SourceGroup](unmarshal)),
		members: statelog.NewTable(statelog.Named(kindSource, keyMembers), statelog.Lenient[membersRecord]),
		clients: statelog.NewTable(statelog.Named(kindSource, keyClients), statelog.Lenient[members.Group]),
		listed:  statelog.NewTable(statelog.Single(kindSource, keyListed), statelog.Strict[listedRecord](unmarshal))}
	l.reads = reads.NewLog(statelog.Named(kindSource, keyReads), view, log)
	view.Handle(kindSource, func(e statelog.Entry) error {
		return cmp.Or(l.topics.Read(e), l.groups.Read(e), l.members.Read(e), l.listed.Read(e), l.clients.Read(e), l.reads.Read(e))
	})
	return l
}

// Stored returns the inventory as the state topic has it. A nil log has the empty one.
func (l *InventoryLog) Stored() (inv Inventory) {
	if l == nil {
		return inv
	}
	listed, _ := l.listed.Get(statelog.Only{}) // first, since it is written last
	inv.GroupsError, inv.Evidence = listed.GroupsError, listed.Evidence
	if listed.Topics {
		inv.Topics = l.topics.All()
	}
	if listed.Groups {
		inv.Groups = l.groups.All()
	}
	for name, r := range l.members.All() {
		if inv.Members == nil {
			inv.Members = make(map[string]MemberKind)
		}
		inv.Members[name] = r.Kind
	}
	return inv
}

// Reads returns the log of the partitions that groups read without a committed offset. It is nil for a nil log.
func (l *InventoryLog) Reads() *reads.Log {
	if l == nil {
		return nil
	}
	return l.reads
}

// Clients returns what was last seen of the members of the source's groups. A nil log has none.
func (l *InventoryLog) Clients() map[string]members.Group {
	if l == nil {
		return nil
	}
	return l.clients.All()
}

// StoreClients writes what differs between next and Clients.
func (l *InventoryLog) StoreClients(ctx context.Context, next map[string]members.Group) error {
	return statelog.Commit(ctx, l.log, l.view, "the members of the source's groups", diffTable(l.clients, next, members.Group.Equal)...)
}

// Store writes what differs between inv and the stored inventory, and returns when Stored shows it.
func (l *InventoryLog) Store(ctx context.Context, inv Inventory) error {
	groups := maps.Clone(inv.Groups)
	for name, g := range groups {
		g.Unsynced = g.Unsynced[:min(len(g.Unsynced), maxUnsynced)]
		groups[name] = g
	}
	kinds := make(map[string]membersRecord, len(inv.Members))
	for name, kind := range inv.Members {
		kinds[name] = membersRecord{kind}
	}
	changes := slices.Concat(diffTable(l.topics, inv.Topics, func(a, b SourceTopic) bool { return a == b }), diffTable(l.groups, groups, SourceGroup.equal),
		diffTable(l.members, kinds, func(a, b membersRecord) bool { return a == b }))
	listed := listedRecord{inv.Topics != nil, inv.Groups != nil, inv.GroupsError, inv.Evidence}
	if was, ok := l.listed.Get(statelog.Only{}); !ok || !bytes.Equal(statelog.Marshal(was), statelog.Marshal(listed)) {
		changes = append(changes, l.listed.Set(statelog.Only{}, listed))
	}
	return statelog.Commit(ctx, l.log, l.view, "the source's topics and groups", changes...)
}

// diffTable returns the records and tombstones that turn the stored list into the next one, in the order of their keys.
func diffTable[T SourceTopic | SourceGroup | membersRecord | members.Group](list *statelog.Table[string, T], next map[string]T, equal func(a, b T) bool) (changes []statelog.Change) {
	stored := list.All()
	for name, v := range next {
		if was, ok := stored[name]; !ok || !equal(was, v) {
			changes = append(changes, list.Set(name, v))
		}
	}
	for name := range stored {
		if _, ok := next[name]; !ok {
			changes = append(changes, list.Delete(name))
		}
	}
	slices.SortFunc(changes, func(a, b statelog.Change) int { return cmp.Compare(a.Key, b.Key) })
	return changes
}
