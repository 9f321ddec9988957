package quota

import (
	"context"
	"maps"

	"lockstep/internal/statelog"
	"lockstep/topicsync/drift"
)

// kindQuota starts the keys of quota records in the state topic: quota/USER/CLIENT/IP, one for each entity.
const kindQuota = "quota"

const recordVersion = 1

// record holds Lockstep's last writes to one entity's quotas.
type record struct {
	V       int                  `json:"v"`
	Written map[string]lastWrite `json:"written"` // by quota key
}

// lastWrite is the value that Lockstep last wrote for a limit. While the write is Pending, Was holds the previous value, since
// the target may have either after a crash.
type lastWrite struct {
	Value   *float64 `json:"value"` // nil while the limit is being removed
	Was     *float64 `json:"was,omitempty"`
	Pending bool     `json:"pending,omitempty"`
	// Found says that Lockstep overwrote another client's value at an operator's command. Such a limit is never removed.
	Found bool `json:"found,omitempty"`
	// Held says that the limit's removal was withheld, because an application that has failed over may depend on it. The hold
	// outlasts the application's topic, which may be recreated.
	Held bool `json:"held,omitempty"`
}

// matches reports whether the target's current value is the one that Lockstep left there.
func (b lastWrite) matches(current *float64) bool {
	return same(b.Value, current) || b.Pending && same(b.Was, current)
}

func same(a, b *float64) bool { return a == b || a != nil && b != nil && *a == *b }

// Journal records Lockstep's quota writes in a link's state topic. Its methods may be called from any goroutine.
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

// all returns the last write of every limit that Lockstep owns.
func (j *Journal) all() map[limit]lastWrite {
	out := make(map[limit]lastWrite)
	for e, r := range j.records.All() {
		for key, b := range r.Written {
			out[limit{e, key}] = b
		}
	}
	return out
}

// store makes changes durable and then visible; nil deletes an entry. It must succeed before the matching quotas are altered.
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
