package acl

import (
	"context"
	"maps"
	"reflect"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/statelog"
	"lockstep/topicsync/drift"
)

// kindACL begins the keys of what lockstep wrote of permissions: one record for each resource.
const kindACL = "acl"

const recordVersion = 1

// record is what the state topic holds of one resource's permissions.
type record struct {
	V int `json:"v"`
	// Created are permissions that lockstep created; those of Pending may not be there yet.
	Created []entry `json:"created,omitempty"`
	Pending []entry `json:"pending,omitempty"`
	// Staged are those that wait for the promotion.
	Staged []entry `json:"staged,omitempty"`
	// Away are those that lockstep created and somebody else removed.
	Away []entry `json:"away,omitempty"`
	// Inherited are those that the link took over at a failback or an adoption, or created in a wave.
	Inherited []entry `json:"inherited,omitempty"`
	// Promoted are those of Inherited that a wave created.
	Promoted []entry `json:"promoted,omitempty"`
	// Shared are the source's ACLs that the target has from another client.
	Shared []entry `json:"shared,omitempty"`

	// Differs are ACLs on which source and target will disagree after a promotion.
	Differs []differing `json:"differs,omitempty"`
	// Synced says of a group, by its name on the source, that the target's group is its copy.
	Synced bool `json:"synced,omitempty"`
	// Read says how the source was read last. Only the record of the cluster resource has it.
	Read *reason `json:"read,omitempty"`
}

type differing struct {
	entry
	reason
}

// clusterResource is the only resource of its type.
var clusterResource = resource{kmsg.ACLResourceTypeCluster, "kafka-cluster", kmsg.ACLResourcePatternTypeLiteral}

// lists returns the record's entries by mark.
func (r *record) lists() map[mark]*[]entry {
	return map[mark]*[]entry{created: &r.Created, pending: &r.Pending, staged: &r.Staged, removedByOther: &r.Away, inherited: &r.Inherited}
}

// entry is a permission without its resource: principal, host, operation, and whether it denies.
type entry struct {
	Principal string            `json:"p"`
	Host      string            `json:"h"`
	Operation kmsg.ACLOperation `json:"o"`
	Deny      bool              `json:"d,omitempty"`
}

func (e entry) on(r resource) Binding {
	return Binding{Type: r.Type, Name: r.Name, Pattern: r.Pattern, Principal: e.Principal, Host: e.Host, Operation: e.Operation, Deny: e.Deny}
}

func (b Binding) entry() entry { return entry{b.Principal, b.Host, b.Operation, b.Deny} }

// mark says what lockstep has to do with a permission.
type mark int

const (
	created        mark = iota + 1 // it created it
	pending                        // it was about to
	staged                         // it holds it back until the promotion
	removedByOther                 // it created it, and somebody else removed it
	inherited                      // it took it over at a failback or an adoption: it is removed when the source loses it, but never staged
	promoted                       // a wave created it; it reads back as inherited
)

// Journal keeps what lockstep wrote of permissions, in the state topic of a link. Its methods may be called from any
// goroutine.
type Journal struct {
	records *drift.Journal[resource, record]
}

// NewJournal returns the journal of the view's link. It has to be called before the view runs, and is complete after the
// view's first Barrier.
func NewJournal(view drift.StateReader, log *statelog.Log) *Journal { return newJournal(view, log) }

func newJournal(view drift.StateReader, log drift.StateWriter) *Journal {
	return &Journal{drift.NewJournal[resource, record](view, log, drift.Format[resource]{Kind: kindACL, Shape: "TYPE/PATTERN/NAME", Version: recordVersion,
		Key: func(r resource) (string, int32) { return keyOf(r), statelog.PartitionOf(r.Name, 0) }, Parse: resourceOf})}
}

func keyOf(r resource) string {
	return statelog.Key(kindACL, strconv.Itoa(int(r.Type)), strconv.Itoa(int(r.Pattern)), r.Name)
}

func resourceOf(key string) (r resource, ok bool) {
	parts, ok := statelog.SplitKey(key)
	if !ok || len(parts) != 4 {
		return r, false
	}
	t, err := strconv.ParseInt(parts[1], 10, 8)
	p, err2 := strconv.ParseInt(parts[2], 10, 8)
	return resource{kmsg.ACLResourceType(t), parts[3], kmsg.ACLResourcePatternType(p)}, err == nil && err2 == nil
}

// findings are what a pass learned of the source, kept for a promotion that cannot ask it.
type findings struct {
	sourceRead   *reason // nil: no pass has reached the source
	differs      map[Binding]reason
	syncedGroups map[string]bool  // groups, by their names on the source
	shared       map[Binding]bool // see record
}

// all returns every permission that lockstep has to do with.
func (j *Journal) all() map[Binding]mark {
	out := make(map[Binding]mark)
	for r, rec := range j.records.All() {
		for m, entries := range rec.lists() {
			for _, e := range *entries {
				out[e.on(r)] = m
			}
		}
	}
	return out
}

// promoted returns the inherited ACLs that a wave created.
func (j *Journal) promoted() map[Binding]mark {
	out := make(map[Binding]mark)
	for r, rec := range j.records.All() {
		for _, e := range rec.Promoted {
			out[e.on(r)] = promoted
		}
	}
	return out
}

// findings returns what was stored last.
func (j *Journal) findings() findings {
	f := findings{differs: make(map[Binding]reason), syncedGroups: make(map[string]bool), shared: make(map[Binding]bool)}
	for r, rec := range j.records.All() {
		for _, d := range rec.Differs {
			f.differs[d.on(r)] = d.reason
		}
		for _, e := range rec.Shared {
			f.shared[e.on(r)] = true
		}
		if rec.Synced {
			f.syncedGroups[r.Name] = true
		}
		if r == clusterResource {
			f.sourceRead = rec.Read
		}
	}
	return f
}

// storeMarks makes changes durable and then shows them; 0 forgets a permission.
func (j *Journal) storeMarks(ctx context.Context, changes map[Binding]mark) error {
	return j.store(ctx, changes, j.findings())
}

// store is note that also replaces the findings. It writes only records that change.
func (j *Journal) store(ctx context.Context, changes map[Binding]mark, f findings) error {
	marks := j.all()
	maps.Copy(marks, j.promoted())
	maps.Copy(marks, changes)
	after := recordsOf(marks, f)
	for r, was := range j.records.All() {
		if now, ok := after[r]; !ok {
			after[r] = nil
		} else if reflect.DeepEqual(*now, was) {
			delete(after, r)
		}
	}
	return j.records.Put(ctx, after)
}

func recordsOf(marks map[Binding]mark, f findings) map[resource]*record {
	records := make(map[resource]*record)
	of := func(r resource) *record {
		if records[r] == nil {
			records[r] = &record{V: recordVersion}
		}
		return records[r]
	}
	for _, b := range sortedBindings(marks) {
		m := marks[b]
		if m == promoted {
			r := of(b.resource())
			r.Promoted, m = append(r.Promoted, b.entry()), inherited
		}
		if m != 0 {
			list := of(b.resource()).lists()[m]
			*list = append(*list, b.entry())
		}
	}
	for _, b := range sortedBindings(f.differs) {
		r := of(b.resource())
		r.Differs = append(r.Differs, differing{b.entry(), f.differs[b]})
	}
	for _, b := range sortedBindings(f.shared) {
		r := of(b.resource())
		r.Shared = append(r.Shared, b.entry())
	}
	for group := range f.syncedGroups {
		of(resource{kmsg.ACLResourceTypeGroup, group, kmsg.ACLResourcePatternTypeLiteral}).Synced = true
	}
	if f.sourceRead != nil {
		of(clusterResource).Read = f.sourceRead
	}
	return records
}
