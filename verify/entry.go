package verify

import "lockstep/internal/logscan"

// entry is what is kept of a record while it is compared.
type entry struct {
	logscan.Digest
	offset int64
	// copy is the target offset that the map gives a source record; -1 if it gives none.
	copy     int64
	untimed  bool // the timestamp is not expected to be equal
	beyond   bool // it lies after the compared range, and only helps to align the sides
	noop     bool // it is a schema registry's NOOP record
	withheld bool // the map has a copy of this source record, and the rules allow none
}

func newEntry(r record) entry { return entry{Digest: logscan.DigestOf(r), offset: r.Offset, copy: -1} }

func (e *entry) tombstone() bool { return e.Value == 0 }

func (e *entry) equal(o *entry) bool { return e.differences(o) == 0 && e.withheld == o.withheld }

func (e *entry) differences(o *entry) logscan.Fields {
	return e.Differences(o.Digest, logscan.Compared(!e.untimed && !o.untimed))
}

// offsetField marks a record that is equal, but not where the map says.
const offsetField = logscan.All + 1
