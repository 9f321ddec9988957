package model

import (
	"cmp"
	"strconv"
	"strings"
	"time"
)

// State says what a lane does now.
type State string

// The states of a lane.
const (
	StateWaiting  State = "waiting"  // known, its target leader does not answer yet
	StateOpening  State = "opening"  // its position is being established
	StateCopying  State = "copying"  // records flow, or would if there were any
	StateRetrying State = "retrying" // no progress for 10 s because of a fault that is expected to pass
	StateStopped  State = "stopped"  // an operator has to act; the reason and its remedy say how
	StatePaused   State = "paused"   // an operator holds it; it ended cleanly
	StateFinished State = "finished" // it has reached stop_at, and fetches nothing
	StateDraining State = "draining" // finishing what was sent, before it is closed
	StateClosed   State = "closed"   // ended cleanly, or its topic is gone
)

// Reason says why a lane is stopped or retrying. The words are fixed: runbooks and alerts name them.
type Reason string

// The reasons. Each has a line in Remedy.
const (
	ReasonNone              Reason = ""
	ReasonNotEmpty          Reason = "not_empty"           // the target partition holds records and there is no state
	ReasonOtherLink         Reason = "other_link"          // another link already writes this target topic
	ReasonCycle             Reason = "cycle"               // the source topic is itself copied from this link's target
	ReasonRecreated         Reason = "recreated"           // the source topic has another id than before
	ReasonSourceDeleted     Reason = "source_deleted"      // the source topic is gone
	ReasonSourceTruncated   Reason = "source_truncated"    // the source log ends before the cursor, or took another branch
	ReasonSourceReplaced    Reason = "source_replaced"     // the whole source is another cluster, or was restored from a copy
	ReasonTargetLost        Reason = "target_lost"         // the target partition is gone or was created again
	ReasonTooLarge          Reason = "too_large"           // one record is larger than the target accepts
	ReasonTimestampRefused  Reason = "timestamp_refused"   // outside of the target's message.timestamp bounds
	ReasonMissingKey        Reason = "missing_key"         // the target topic is compacted and a record has no key
	ReasonCorrupt           Reason = "corrupt"             // a source batch fails its checksum or cannot be decoded
	ReasonRefused           Reason = "refused"             // the target refuses a record for another reason
	ReasonNotAuthorized     Reason = "not_authorized"      // an ACL is missing on one side
	ReasonDiverged          Reason = "diverged"            // source, state and target disagree about what was copied
	ReasonGap               Reason = "gap"                 // on_gap: pause, and source records were deleted before they were read
	ReasonSuperseded        Reason = "superseded"          // another owner or a stop was found in the state topic
	ReasonPlanLost          Reason = "plan_lost"           // the headers on the target are gone and nothing else tells the position
	ReasonLeaderUnavailable Reason = "leader_unavailable"  // no leader, or it does not answer
	ReasonMinISR            Reason = "min_isr"             // a target partition has fewer in-sync replicas than min.insync.replicas
	ReasonNetwork           Reason = "network"             // connections break
	ReasonThrottled         Reason = "throttled"           // a quota holds the lane back
	ReasonStateTopic        Reason = "state_topic"         // the state topic cannot be written
	ReasonStateLost         Reason = "state_lost"          // the state topic was deleted under a running link
	ReasonUnsealed          Reason = "unsealed"            // no marker that ends the older term stands in the target partition yet
	ReasonPaused            Reason = "paused"              // an operator paused the link or the topic
	ReasonFailedOver        Reason = "failed_over"         // the target has taken over from the source
	ReasonHangingTxn        Reason = "hanging_transaction" // an open transaction holds the source's stable offset
	ReasonUnreadable        Reason = "unreadable"          // the topic's rule cannot read a record, and says on_error: stop
	ReasonRules             Reason = "rules"               // the link's rules do not allow copying the topic
	ReasonRegistry          Reason = "schema_registry"     // a schema that a record needs cannot be fetched
	ReasonInternal          Reason = "internal"            // a broken invariant of lockstep's own; please report it
)

// Remedy returns what an operator does about a reason: the command where there is one, or "by itself".
func Remedy(r Reason, l Lane) string {
	if r == ReasonNone {
		return "" // before any text is built: this is called for every lane of a status
	}
	retry := "lockstep lanes retry " + l.String()
	skip := "lockstep lanes skip " + l.String() + " --to OFFSET"
	rebuild := "lockstep lanes rebuild " + l.String()
	topic := l.Link + ":" + l.Topic
	switch r {
	case ReasonNone:
	case ReasonNotEmpty:
		return "if the target holds an earlier copy of the source, restart with run --adopt, or use lockstep topics adopt " + topic + " --match; " +
			"otherwise lockstep topics adopt " + topic + " appends after its records, or topics.rename gives the mirror another name"
	case ReasonOtherLink, ReasonCycle:
		return "leave the topic out of one of the two links with topics.exclude, or rename it with topics.rename; the lane resumes automatically"
	case ReasonRecreated:
		return "lockstep topics accept " + topic + " copies the new topic after the old topic's records"
	case ReasonTooLarge:
		return "raise max.message.bytes of the target topic (kafka-configs.sh --alter), then " + retry + "; or skip the record: " + skip
	case ReasonTimestampRefused:
		return "raise message.timestamp.before.max.ms or message.timestamp.after.max.ms of the target topic (kafka-configs.sh --alter), then " + retry + "; or " + skip
	case ReasonMissingKey, ReasonRefused:
		return "change the target topic's configs so that it accepts the record (kafka-configs.sh --alter), then " + retry + "; or skip the record: " + skip
	case ReasonCorrupt:
		return "the batch is damaged where it is stored (kafka-dump-log.sh shows it); skip it: " + skip
	case ReasonTargetLost, ReasonPlanLost:
		return rebuild + " copies the partition again from the source"
	case ReasonDiverged:
		return "compare the source and target offsets; " + rebuild + " copies the partition again, " + skip + " resumes at another offset"
	case ReasonNotAuthorized:
		return "grant the missing ACL (the detail names it); the lane resumes automatically"
	case ReasonMinISR:
		return "start the target brokers that are out of sync, or find out why they lag; the lane resumes automatically"
	case ReasonGap:
		return retry + " resumes after the lost range, which is recorded as a gap"
	case ReasonSourceTruncated:
		return "compare the source and target offsets; " + rebuild + " copies the partition again, " + skip + " resumes at another offset"
	case ReasonSourceReplaced:
		return "if this is the right source, lockstep links accept " + l.Link + " resumes with it"
	case ReasonSourceDeleted:
		return "the target keeps its copy until you delete it there; if that was a mistake, lockstep failback plan " + l.Link + " --topics " + l.Topic + " shows how to restore it"
	case ReasonSuperseded:
		return "another instance owns the link; this one stops"
	case ReasonPaused:
		return "lockstep links resume " + l.Link
	case ReasonFailedOver:
		return "lockstep failback plan " + l.Link + " shows how the old source becomes the standby"
	case ReasonStateLost:
		return "restart the service with the flag --adopt, which compares records to find where each lane resumes; nothing is copied twice"
	case ReasonHangingTxn:
		return "end the transaction on the source: kafka-transactions.sh find-hanging"
	case ReasonUnreadable:
		return "fix the topic's rule or give it on_error: drop, and the lane resumes; or skip the record: " + skip
	case ReasonRules:
		return "fix the link's rules or its list of unmasked topics, and the lane resumes"
	case ReasonRegistry:
		return "check the cluster's schema_registry; the lane resumes automatically"
	case ReasonNetwork:
		return "check that the broker is running, and that this node can reach its advertised address; the lane resumes automatically"
	case ReasonLeaderUnavailable:
		return "check the brokers that hold the partition; the lane resumes automatically"
	case ReasonInternal:
		return retry + ", and please report this with the log"
	}
	return "by itself"
}

// WithSkipOffset puts the offset into a remedy's skip command, unless it is 0.
func WithSkipOffset(remedy string, to int64) string {
	if to == 0 {
		return remedy
	}
	return strings.Replace(remedy, "--to OFFSET", "--to "+strconv.FormatInt(to, 10), 1)
}

// LaneStatus is a lane's present figures, for status, metrics and the log.
type LaneStatus struct {
	Lane
	DstTopic string
	State    State
	Reason   Reason
	Detail   string // what was seen, with positions
	Since    time.Time
	Remedy   string
	// SkipTo is the source offset after the records that have stopped the lane; 0 if that is not known.
	SkipTo int64 `json:",omitempty"`
	// AtSource says that a lane which is retrying cannot fetch from the source.
	AtSource bool `json:",omitempty"`
	Term     uint64
	Opening  uint64
	Cursor   Cursor
	// SrcStart, SrcStable and SrcEnd are the source's log start, stable end and end as last seen; -1 when unknown.
	SrcStart, SrcStable, SrcEnd int64
	Readable                    int64     // SrcStable, or SrcEnd on a read-uncommitted link: what can be copied now
	AfterStop                   int64     // how many of the readable offsets are known to be after stop_at; they are no lag
	Told                        time.Time // when the source told these, or that they have not changed; zero while it never did
	DstEnd                      int64
	Records, Bytes              int64 // copied by this process
	// LagSeconds is how long the oldest record that is not copied yet has waited, as far as (offset, time) points tell.
	LagSeconds float64
	// LagAtLeast says that the record was readable before this process looked, so it may have waited longer.
	LagAtLeast bool `json:",omitempty"`
	// Bottleneck is what limits a lane that is copying and behind; the zero value for any other lane.
	Bottleneck Bottleneck
	// Transactional is set once the lane has fetched a batch of transactional records from the source in this process.
	Transactional bool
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

// Gap is a source range [From, To) that could not be copied. It never leaves the ledger.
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

// GapRestoredText is how a finding describes the records of a restored gap.
const GapRestoredText = "discarded when the source was restored"

// GapMissing is the reason of a hole: records that the source had when a lane was adopted, and that the other program had not copied.
const GapMissing = "missing: the adopted copy lacks records of this range"

// MissingFrom returns how many records of the gap may lie at or after a source offset.
func (g Gap) MissingFrom(src int64) int64 {
	return max(0, min(g.To-max(src, g.From), cmp.Or(g.Records, g.To-g.From)))
}

// GapTombstones is the reason of a gap in a compacted topic in which the source's log cleaner may have removed tombstones before
// the lane read them. Keys that were deleted on the source may still exist on the mirror.
const GapTombstones = "tombstones_expired"

// GapRemedy returns how to repair the mirror after a gap, ending with the command, or "" when there is none.
func GapRemedy(g Gap) string {
	if g.Reason == GapMissing {
		return "while the source has these records, copy the partition again: lockstep lanes rebuild " + g.Lane.String()
	}
	if g.Reason == GapTombstones {
		// Only a stopped lane is rebuilt, and Kafka deletes no records of a compacted topic on demand.
		return "delete the mirror of " + g.Lane.Topic + " on the target (kafka-topics.sh --delete); when its lanes have stopped as target_lost, run " +
			"lockstep lanes rebuild --link " + g.Lane.Link + " --all"
	}
	return ""
}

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

// WaveRemedy says how topics that were failed over alone get a standby again.
func WaveRemedy(link string) string {
	return "a topic cannot fail back alone; once the rest of the link can move too: lockstep failover run " + link + " --planned; " +
		"then make the old source the standby: lockstep failback run " + link
}

// CarryRemedy says what to do about offsets that were committed on the old source after a failover.
func CarryRemedy(link string) string {
	return "stop its members on both clusters, and carry over what it committed on the old source: lockstep failover carry " + link
}
