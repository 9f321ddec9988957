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

// kindACL starts the keys of ACL records in the state topic, one for each resource.
const kindACL = "acl"

const recordVersion = 1

// record is the stored form of one resource's marks and findings.
type record struct {
	V int `json:"v"`
	// Created are the ACLs that Lockstep created. Pending ones may not exist yet.
	Created []entry `json:"created,omitempty"`
	Pending []entry `json:"pending,omitempty"`
	// Staged ACLs are created at promotion.
	Staged []entry `json:"staged,omitempty"`
	// Away are the ACLs that Lockstep owned and another client removed.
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
	// Read is the result of the last read of the source's ACLs. Only the record of the cluster resource has it.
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

// entry is an ACL without its resource.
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

// mark is the journal's state of an ACL on the target. 0 means that Lockstep does not track the ACL.
type mark int

const (
	created        mark = iota + 1 // Lockstep created the ACL
	pending                        // Lockstep was about to create it
	staged                         // to be created at promotion
	removedByOther                 // Lockstep owned it, and another client removed it
	inherited                      // taken over at a failback or an adoption; removed when the source loses it, but never staged
	promoted                       // created by a wave; reads back as inherited
)

// Journal records the ACLs that Lockstep owns or has staged, in a link's state topic. Its methods may be called from any goroutine.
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

// findings hold the last comparison with the source. They are stored because a promotion cannot query the source.
type findings struct {
	sourceRead   *reason // nil if no pass has reached the source; empty after a successful read
	differs      map[Binding]reason
	syncedGroups map[string]bool  // by source name
	shared       map[Binding]bool // see record.Shared
}

// all returns the mark of every tracked ACL.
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

// findings returns the stored findings, in maps that the caller may change.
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

// storeMarks makes changed marks durable and then visible; 0 deletes a mark.
func (j *Journal) storeMarks(ctx context.Context, changes map[Binding]mark) error {
	return j.store(ctx, changes, j.findings())
}

// store changes marks like storeMarks, and replaces the findings. It writes only records that change.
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
			r.Promoted = append(r.Promoted, b.entry())
			m = inherited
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
