package quota

import (
	"context"
	"maps"

	"lockstep/internal/statelog"
	"lockstep/topicsync/drift"
)

// kindQuota begins the keys of what lockstep wrote of quotas: quota/USER/CLIENT/IP, one record for each entity.
const kindQuota = "quota"

const recordVersion = 1

// record is what the state topic holds of one entity.
type record struct {
	V       int                  `json:"v"`
	Written map[string]lastWrite `json:"written"` // by key
}

// lastWrite is a limit that lockstep wrote. While a write is under way Was is what stood there before: whether the write took
// effect is not known after a crash.
type lastWrite struct {
	Value   *float64 `json:"value"` // nil: it is being removed
	Was     *float64 `json:"was,omitempty"`
	Pending bool     `json:"pending,omitempty"`
	// Found says that somebody else's limit stood there when lockstep wrote it on an operator's order. It is never removed.
	Found bool `json:"found,omitempty"`
	// Held says that its removal was held for a moved application. That lasts after its topic is deleted, since it may be created again.
	Held bool `json:"held,omitempty"`
}

// matches reports whether what the target has is what lockstep left there.
func (b lastWrite) matches(current *float64) bool {
	return same(b.Value, current) || b.Pending && same(b.Was, current)
}

func same(a, b *float64) bool { return a == b || a != nil && b != nil && *a == *b }

// Journal keeps what lockstep wrote of quotas, in the state topic of a link. Its methods may be called from any goroutine.
type Journal struct {
	records *drift.Journal[entity, record]
}

// NewJournal returns the journal of the view's link. It has to be called before the view runs, and is complete after the
// view's first Barrier.
func NewJournal(view drift.StateReader, log *statelog.Log) *Journal { return newJournal(view, log) }

func newJournal(view drift.StateReader, log drift.StateWriter) *Journal {
	return &Journal{drift.NewJournal[entity, record](view, log, drift.Format[entity]{Kind: kindQuota, Shape: "USER/CLIENT/IP", Version: recordVersion,
		Key: func(e entity) (string, int32) { return e.recordKey(), statelog.PartitionOf(e.recordKey(), 0) }, Parse: parseRecordKey})}
}

// all returns every limit that lockstep wrote.
func (j *Journal) all() map[limit]lastWrite {
	out := make(map[limit]lastWrite)
	for e, r := range j.records.All() {
		for key, b := range r.Written {
			out[limit{e, key}] = b
		}
	}
	return out
}

// store makes changes durable and then shows them; a nil base is forgotten. Nothing that builds upon them may be written
// before.
func (j *Journal) store(ctx context.Context, changes map[limit]*lastWrite) error {
	after := make(map[entity]*record)
	for l, b := range changes {
		if after[l.entity] == nil {
			was, _ := j.records.Get(l.entity)
			after[l.entity] = &record{V: recordVersion, Written: make(map[string]lastWrite)}
			maps.Copy(after[l.entity].Written, was.Written)
		}
		if b == nil {
			delete(after[l.entity].Written, l.key)
		} else {
			after[l.entity].Written[l.key] = *b
		}
	}
	for e, r := range after {
		if len(r.Written) == 0 {
			after[e] = nil
		}
	}
	return j.records.Put(ctx, after)
}
