package model

// Shift says how a lane's target offsets compare with its source offsets. The zero value means that all are equal.
type Shift struct {
	// By is the target offset minus the source offset, at the end of the copy. Above zero, an offset that is stored outside Kafka
	// repeats records on the target. Below zero, it skips them.
	By int64
	// EqualFrom is the offset from which on offsets are equal, if By is 0 and older records are shifted. Otherwise it is 0.
	EqualFrom int64
	// Cause is why the offsets began to differ; empty if By is 0.
	Cause ShiftCause
}

// ShiftCause is why a lane's offsets began to differ. The words are stored in the state topic.
type ShiftCause string

// The causes of a shift.
const (
	ShiftMapped       ShiftCause = "mapped"           // the lane was copied with offsets: map
	ShiftNotPadded    ShiftCause = "not_padded"       // the mirror's records cannot be deleted, so it got no padding
	ShiftAhead        ShiftCause = "ahead"            // the mirror's end was above the source's start, as after a rebuild
	ShiftAdopted      ShiftCause = "adopted"          // another program began the copy
	ShiftHoles        ShiftCause = "holes"            // transactions or compaction left source offsets with nothing to copy, and they got no markers
	ShiftTooManyHoles ShiftCause = "too_many_holes"   // the lane's budget of markers was spent
	ShiftTakenAhead   ShiftCause = "taken_ahead"      // a backlog's markers, or another producer, took offsets ahead of the records
	ShiftGap          ShiftCause = "gap"              // source records were skipped, or deleted before they were copied
	ShiftTruncated    ShiftCause = "source_truncated" // the source lost records that were copied
	ShiftSeal         ShiftCause = "seal"             // a seal or a reserve took offsets
	ShiftForeign      ShiftCause = "other_producer"   // another producer wrote to the mirror
	ShiftFailback     ShiftCause = "failback"         // the two logs had different ends at a failback
)

// A lane's budget holds up to MaxMarkers hole markers. Each copied record adds MarkersPerRecord.
const (
	MaxMarkers       = 1_000_000
	MarkersPerRecord = 2
)

// MaxMatchedSeals is how many markers a lane writes after a failback to reach its source's offset. A failover writes one for each
// attempt and producer id.
const MaxMatchedSeals = 5
