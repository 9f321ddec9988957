package model

import (
	"cmp"
	"errors"
	"time"
)

// ErrInvalidConfig is the error that status shows for an invalid link or archive. It quotes nothing, since support bundles have it too.
var ErrInvalidConfig = errors.New("its configuration has errors, which lockstep validate lists")

// State says what a lane does now.
type State string

// The states of a lane.
const (
	StateWaiting  State = "waiting"  // its target leader does not respond yet
	StateOpening  State = "opening"  // determining the offsets to start from
	StateCopying  State = "copying"  // records flow, or would if there were any
	StateRetrying State = "retrying" // no progress for 10 s because of an error that is expected to clear
	StateStopped  State = "stopped"  // an operator has to act; the reason and its remedy say how
	StatePaused   State = "paused"   // paused by an operator, after a clean stop
	StateFinished State = "finished" // it has reached stop_at, and fetches nothing
	StateDraining State = "draining" // waiting for its requests in flight before it closes
	StateClosed   State = "closed"   // ended cleanly, or its topic is gone
)

// Reason says why a lane is stopped or retrying. The words are fixed: runbooks and alerts name them.
type Reason string

// The reasons. Each has a line in LaneAdvice.
const (
	ReasonNone              Reason = ""
	ReasonNotEmpty          Reason = "not_empty"           // the target partition holds records and there is no state
	ReasonOtherLink         Reason = "other_link"          // another link already writes this target topic
	ReasonCycle             Reason = "cycle"               // the source topic is itself copied from this link's target
	ReasonRecreated         Reason = "recreated"           // the source topic has another id than before
	ReasonSourceDeleted     Reason = "source_deleted"      // the source topic is gone
	ReasonSourceTruncated   Reason = "source_truncated"    // the source log ends before the cursor, or has diverged
	ReasonSourceReplaced    Reason = "source_replaced"     // the whole source is another cluster, or was restored from a copy
	ReasonTargetLost        Reason = "target_lost"         // the target partition is gone or was created again
	ReasonTooLarge          Reason = "too_large"           // one record is larger than the target accepts
	ReasonTimestampRefused  Reason = "timestamp_refused"   // outside of the target's message.timestamp bounds
	ReasonMissingKey        Reason = "missing_key"         // the target topic is compacted and a record has no key
	ReasonCorrupt           Reason = "corrupt"             // a source batch fails its checksum or cannot be decoded
	ReasonRefused           Reason = "refused"             // the target rejects a record for another reason
	ReasonNotAuthorized     Reason = "not_authorized"      // an ACL is missing on one side
	ReasonDiverged          Reason = "diverged"            // source, state and target disagree about what was copied
	ReasonGap               Reason = "gap"                 // on_gap: pause, and source records were deleted before they were read
	ReasonSuperseded        Reason = "superseded"          // another owner or a stop was found in the state topic
	ReasonPlanLost          Reason = "plan_lost"           // the batch headers on the target are gone, and nothing else shows the progress
	ReasonLeaderUnavailable Reason = "leader_unavailable"  // no leader, or it does not respond
	ReasonMinISR            Reason = "min_isr"             // a target partition has fewer in-sync replicas than min.insync.replicas
	ReasonNetwork           Reason = "network"             // connections break
	ReasonThrottled         Reason = "throttled"           // a quota holds the lane back
	ReasonStateTopic        Reason = "state_topic"         // the state topic cannot be written
	ReasonStateLost         Reason = "state_lost"          // the state topic was deleted under a running link
	ReasonUnsealed          Reason = "unsealed"            // the target partition has no marker yet that fences the older term
	ReasonPaused            Reason = "paused"              // an operator paused the link or the topic
	ReasonFailedOver        Reason = "failed_over"         // the target has taken over from the source
	ReasonHangingTxn        Reason = "hanging_transaction" // an open transaction holds back the source's last stable offset
	ReasonUnreadable        Reason = "unreadable"          // the topic's rule cannot read a record, and says on_error: stop
	ReasonRules             Reason = "rules"               // the link's rules do not allow copying the topic
	ReasonInvalidConfig     Reason = "invalid_config"      // the link's configuration has errors
	ReasonRegistry          Reason = "schema_registry"     // a schema that a record needs cannot be fetched
	ReasonPadding           Reason = "padding"             // no fault: the mirror is being padded up to the source's start
	ReasonInternal          Reason = "internal"            // a broken invariant of lockstep's own; please report it
)

// LaneStatus is a lane's current state, offsets and counters, for status, metrics and the log.
type LaneStatus struct {
	Lane
	DstTopic string
	State    State
	Reason   Reason
	Detail   string // the observation behind Reason, with offsets
	Since    time.Time
	Remedy   string
	Advice   *Advice `json:",omitempty"`
	// SkipTo is the source offset after the records that have stopped the lane; 0 if that is not known.
	SkipTo int64 `json:",omitempty"`
	// AtSource says that a lane which is retrying cannot fetch from the source.
	AtSource bool `json:",omitempty"`
	Term     uint64
	Opening  uint64
	Cursor   Cursor
	// SrcStart, SrcStable and SrcEnd are the source's log start offset, last stable offset and high watermark as last seen; -1
	// when unknown.
	SrcStart, SrcStable, SrcEnd int64
	Readable                    int64     // SrcStable, or SrcEnd on a read-uncommitted link: how far the lane can copy now
	AfterStop                   int64     // how many of the readable offsets are known to be after stop_at; they are no lag
	Told                        time.Time // when the source last reported or confirmed these offsets; zero if never
	DstEnd                      int64
	Records, Bytes              int64 // copied by this process
	// LagSeconds is how long the oldest uncopied record has waited, estimated from (offset, time) samples.
	LagSeconds float64
	// LagAtLeast says that the record was readable before this process took its first sample, so it may have waited longer.
	LagAtLeast bool `json:",omitempty"`
	// Bottleneck is what limits a lane that is copying and behind; the zero value for any other lane.
	Bottleneck Bottleneck
	// Transactional is set once the lane has fetched a batch of transactional records from the source in this process.
	Transactional bool
	// Producers are those of the source batches that the lane has fetched in this process.
	Producers SourceProducers `json:",omitzero"`
	// Node is the node of the cluster that has the lane, and Moved why it moved there last: new, lost, drain, balance or
	// stopped. Both are empty where one node works alone.
	Node, Moved string
	// Rules is nil for a lane that has no rules, and whose mirror holds nothing that was copied under any.
	Rules *RuleStatus `json:",omitempty"`
}

// RuleStatus counts the records of a lane that its rules did not copy as they were, in this process.
type RuleStatus struct {
	Filtered   int64 // rejected by keep
	NotSampled int64
	Tombstoned int64 // rejected by keep or sample_by, on a compacted topic
	Dropped    int64 // unreadable, under on_error: drop
	// Older says that the mirror holds records that were copied before the rules or the key last changed.
	Older   bool
	Masks   MaskCounts  `json:",omitempty"`
	Entries EntryCounts `json:",omitempty"`
}

// Gap is a source range [From, To) that could not be copied. Once recorded, a gap is never removed.
type Gap struct {
	Lane   Lane      `json:"lane"`
	From   int64     `json:"from"`
	To     int64     `json:"to"`
	Reason string    `json:"reason"`
	At     time.Time `json:"at"`
	// DstFrom and DstTo are the target offsets [DstFrom, DstTo) that hold records of this source range which the source
	// does not have any more; both 0 when there are none.
	DstFrom int64 `json:"dst_from,omitempty"`
	DstTo   int64 `json:"dst_to,omitempty"`
	// Records is how many records of the range are missing; 0 if they were not counted.
	Records int64 `json:"records,omitempty"`
	// Restored says that the source lost the range when it was restored or replaced, and that an operator has accepted that.
	Restored bool `json:"restored,omitempty"`
}

// GapMissing is the reason of a hole: records that the source had when a lane was adopted, and that the other program had not copied.
const GapMissing = "missing: the adopted copy lacks records of this range"

// MissingFrom returns how many records of the gap may lie at or after a source offset.
func (g Gap) MissingFrom(src int64) int64 {
	return max(0, min(g.To-max(src, g.From), cmp.Or(g.Records, g.To-g.From)))
}

// GapTombstones is the reason of a gap in a compacted topic in which the source's log cleaner may have removed tombstones before
// the lane read them. Keys that were deleted on the source may still exist on the mirror.
const GapTombstones = "tombstones_expired"

// LagRecords is how many source offsets are readable and not copied yet; 0 while the source's end is not known.
func (s *LaneStatus) LagRecords() int64 {
	return max(0, s.Readable-s.AfterStop-s.Cursor.Src)
}

// Add adds the counts of o.
func (s *RuleStatus) Add(o RuleStatus) {
	s.Filtered += o.Filtered
	s.NotSampled += o.NotSampled
	s.Tombstoned += o.Tombstoned
	s.Dropped += o.Dropped
	s.Masks.Add(o.Masks)
	for _, e := range o.Entries {
		s.Entries.Add(e)
	}
}
