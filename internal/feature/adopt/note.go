package adopt

import (
	"fmt"
	"slices"

	"lockstep/internal/base/phrase"
)

// Kind says what a note is about.
type Kind string

// The kinds of notes.
const (
	// Again are source records that the target holds, and that are copied again because a replay stopped before them.
	Again Kind = "again"
	// Duplicate are earlier copies of records that the target holds more than once.
	Duplicate Kind = "duplicate"
	// Aborted are copies of records whose source transaction was aborted.
	Aborted Kind = "aborted"
	// Missing are source records without a copy, before records that have one. Compacted topics have no such notes.
	Missing Kind = "missing"
	// Unknown are target records that the source does not have. Compacted topics have no such notes.
	Unknown Kind = "unknown"
	// Older are source offsets before the target's first record. They are not counted. Compacted topics have no such notes.
	Older Kind = "older"
	// Expired says that the source has deleted all that the target holds. Source are the offsets that may not have been copied.
	Expired Kind = "expired"
	// Stored says that the other program's stored offset, which is Source, decided where to resume.
	Stored Kind = "stored"
)

// Range is the offsets from From up to, but not including, To.
type Range struct {
	From int64
	To   int64
}

// String names the first and the last offset.
func (r Range) String() string {
	if r.To <= r.From {
		return "(none)"
	}
	return fmt.Sprintf("%d to %d", r.From, r.To-1)
}

func (r Range) union(o Range) Range {
	if r == (Range{}) {
		return o
	}
	return Range{min(r.From, o.From), max(r.To, o.To)}
}

// Note describes records in which the target differs from an exact copy. The ranges cover them, and may hold other records too.
type Note struct {
	Kind    Kind
	Source  Range
	Target  Range
	Records int64
}

// String is the note as a sentence for the operator.
func (n Note) String() string {
	records := phrase.GroupedCount(n.Records, "record")
	switch n.Kind {
	case Again:
		return fmt.Sprintf("%s will be copied again: source offsets %s, already at target offsets %s", records, n.Source, n.Target)
	case Duplicate:
		return fmt.Sprintf("%s duplicated: source offsets %s, also at target offsets %s", records, n.Source, n.Target)
	case Aborted:
		return fmt.Sprintf("%s of aborted transactions: source offsets %s, at target offsets %s", records, n.Source, n.Target)
	case Missing:
		return fmt.Sprintf("%s missing on the target: source offsets %s", records, n.Source)
	case Unknown:
		return fmt.Sprintf("%s only on the target: target offsets %s", records, n.Target)
	case Older:
		return fmt.Sprintf("source offsets %s are older than the target's first record, and are not copied", n.Source)
	case Stored:
		return fmt.Sprintf("the records do not show where to resume, so MirrorMaker 2's stored offset %d decides; if it was killed, what it copied after that is copied again", n.Source.From)
	case Expired:
		if n.Source.From == n.Source.To {
			return "the source has deleted all records that the target holds"
		}
		return fmt.Sprintf("the source has deleted all records that the target holds; whether source offsets %s were all copied is unknown", n.Source)
	}
	return string(n.Kind)
}

// notesPerKind bounds the list. Further records widen the oldest note, so that all remain covered.
const notesPerKind = 100

// notes are collected newest first.
type notes map[Kind][]Note

func (ns notes) add(n Note) {
	list := ns[n.Kind]
	if len(list) == 0 {
		ns[n.Kind] = []Note{n}
		return
	}
	// Transaction markers lie between the records of one range.
	const slack = 2
	last := &list[len(list)-1]
	adjacent := n.Target.To+slack >= last.Target.From
	if n.Kind == Missing {
		adjacent = n.Source.To+slack >= last.Source.From
	}
	if !adjacent && len(list) < notesPerKind {
		ns[n.Kind] = append(list, n)
		return
	}
	last.Source, last.Target = last.Source.union(n.Source), last.Target.union(n.Target)
	last.Records += n.Records
}

func (ns notes) list() (out []Note) {
	for _, kind := range []Kind{Again, Duplicate, Aborted, Missing, Unknown, Older, Expired, Stored} {
		list := slices.Clone(ns[kind])
		slices.Reverse(list)
		out = append(out, list...)
	}
	return out
}
