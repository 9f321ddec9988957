package reset

import (
	"errors"
	"fmt"
	"math"
	"time"

	"lockstep/checkpoint"
	"lockstep/internal/when"
)

// Log holds one partition's current offsets.
type Log struct {
	Start, Stable, End int64 // log start offset, last stable offset and high watermark
	// AtTime is the offset of the first record at or after the requested time; -1 if there is none.
	AtTime int64
	Err    error // why the offsets are not known

	atTimeNote string // why AtTime may be too early
}

// Kind is a way to choose the new offset.
type Kind int8

// The kinds, as in kafka-consumer-groups.sh, and Delete.
const (
	ToCurrent  Kind = iota // the committed offset, clamped to the log; the high watermark if there is none
	ToEarliest             // the log start offset
	ToLatest               // the high watermark
	ToOffset               // offset N, clamped to the log
	ShiftBy                // the committed offset plus N, which may be negative, clamped to the log
	ToTime                 // the first record at or after At; the high watermark if there is none
	Delete                 // the committed offset is deleted
	Exactly                // offset N; refused if outside the log, since clamping would select another record
)

// Spec specifies a new offset.
type Spec struct {
	Kind Kind
	N    int64
	At   time.Time
}

// Target is a requested change of one group's committed offset in one partition. It is unrelated to a link's target cluster.
type Target struct {
	Group string
	checkpoint.Key
	Spec
	// Metadata is committed with the offset. If it is nil, the current metadata stays only if the offset does, because it
	// describes that offset.
	Metadata *string
	Refused  string // the caller's own reason to refuse the move, if any
	Line     int    // in the input file; 0 without a file
	Note     string // precedes the plan's own note
}

// resolve returns the offset that s specifies. old is the committed offset, or -1. An offset outside the log is clamped, with
// a note; for Exactly it is an error.
func (s Spec) resolve(old int64, l Log) (offset int64, note string, err error) {
	switch s.Kind {
	case Delete:
		return -1, "", nil
	case ToEarliest:
		return l.Start, "", nil
	case ToLatest:
		return l.End, "", nil
	case ToTime:
		if l.AtTime < 0 {
			return l.End, "no record at or after " + when.Text(s.At) + ": using the log end offset", nil
		}
		return l.AtTime, l.atTimeNote, nil
	case ToOffset:
		offset, note = clamp(s.N, l)
		return offset, note, nil
	case Exactly:
		if offset, note = clamp(s.N, l); note != "" {
			return 0, "", fmt.Errorf("%s (%d)", note, offset)
		}
		return offset, "", nil
	case ShiftBy:
		if old < 0 {
			return 0, "", errors.New("there is no committed offset to shift")
		}
		offset, note = clamp(shift(old, s.N), l)
		return offset, note, nil
	}
	if old < 0 {
		return l.End, "no committed offset: using the log end offset", nil
	}
	offset, note = clamp(old, l)
	return offset, note, nil
}

func clamp(offset int64, l Log) (int64, string) {
	switch {
	case offset < l.Start:
		return l.Start, fmt.Sprintf("%d is before the log start offset", offset)
	case offset > l.End:
		return l.End, fmt.Sprintf("%d is after the log end offset", offset)
	}
	return offset, ""
}

// shift adds without wrapping around; old is not negative.
func shift(old, n int64) int64 {
	if n > 0 && old > math.MaxInt64-n {
		return math.MaxInt64
	}
	return old + n
}
