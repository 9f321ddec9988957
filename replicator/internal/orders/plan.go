// Package orders plans operators' commands (orders), such as retry, skip and rebuild: it describes a command's effect on a
// lane, or why it is rejected. A plan is a pure function of a [Snapshot], so a dry run matches the real run. The package has
// no state and executes no command. Start with [Plan] in plan.go.
package orders

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator/internal/logread"
	"lockstep/replicator/internal/recovery"
)

// Snapshot is the input for planning an operator's command: one lane, as this process and both clusters show it.
type Snapshot struct {
	Lane     model.Lane
	State    model.State
	Reason   model.Reason
	Cursor   model.Cursor         // in memory; see confirmedCursor
	Now      model.Identity       // the source and target topics in the lane's latest assignment
	Born     bool                 // the topic is newer than the link, so `start` does not apply
	Stored   offsetsync.LaneState // valid only if Found
	Found    bool                 // the lane has stored state
	Differs  bool                 // a verification found a mismatch
	Held     string               // describes the pause that applies to the lane; "" if none does
	Ended    string               // the remedy, if that pause is a failover's and cannot be resumed
	Src, Dst logread.Bounds
	// dstID is the target topic's current id; zero if it has none.
	dstID     model.TopicID
	dstGone   bool  // there is no such topic on the target
	dstParts  int   // partitions of the target topic
	deleteErr error // why the target's records cannot be deleted
	From      int64 // for adopt: the source offset at which copying would start
}

// Plan describes the effect of a command on one lane, or sets Refused to the reason for rejecting it.
func Plan(o model.Order, p Snapshot) model.OrderStep {
	s := model.OrderStep{Subject: p.Lane.String(), State: string(p.State)}
	if p.Reason != model.ReasonNone {
		s.State += ": " + string(p.Reason)
	}
	if p.Ended != "" {
		s.Refused = "a failover has stopped its replication; " + p.Ended
		return s
	}
	if p.Held != "" {
		s.Refused = "the lane is " + p.Held + "; resume it first"
		return s
	}
	switch o.Kind {
	case model.OrderRetry:
		planRetry(&s, p)
	case model.OrderSkip:
		planSkip(&s, o, p)
	case model.OrderRebuild:
		planRebuild(&s, p)
	case model.OrderRefresh:
		planRefresh(&s, o, p)
	case model.OrderAccept:
		planAccept(&s, p)
	case model.OrderAdopt:
		planAdopt(&s, o, p)
	case model.OrderPause, model.OrderResume:
	}
	return s
}

// noCommandHelps returns the rejection for a lane whose stop no lane command can fix, and "" for any other lane.
func noCommandHelps(p Snapshot) string {
	switch p.Reason {
	case model.ReasonSourceDeleted:
		return "the source topic is gone, and the target keeps its copy"
	case model.ReasonSuperseded:
		return "another instance owns the link: run the command against that instance"
	case model.ReasonSourceReplaced:
		return "the link's source was replaced: lockstep links accept " + p.Lane.Link
	}
	return ""
}

func planRetry(s *model.OrderStep, p Snapshot) {
	srcNext := p.confirmedCursor().Src
	switch {
	case p.State != model.StateStopped:
		s.Refused = "the lane is not stopped"
	case noCommandHelps(p) != "":
		s.Refused = noCommandHelps(p)
	case p.Reason == model.ReasonTargetLost && p.dstPartMissing():
		s.Refused = "the target partition does not exist: lockstep lanes rebuild " + p.Lane.String()
	case p.Reason == model.ReasonGap && p.Src.Err != nil:
		s.Refused = unknownBounds("source", p.Src.Err)
	case p.Reason == model.ReasonGap && p.Src.Start > srcNext:
		s.Does = fmt.Sprintf("resumes at source offset %d; offsets %d to %d were deleted before they were read", p.Src.Start, srcNext, p.Src.Start-1)
		s.Leaves = p.Src.Start - srcNext
	default:
		s.Does = "checks again whether the lane can resume at its current offset"
		s.CanUndo = true
		if p.Found {
			s.Does = fmt.Sprintf("checks again whether the lane can resume at source offset %d", srcNext)
		}
	}
}

func unknownBounds(side string, err error) string {
	return fmt.Sprintf("the start and end offsets of the %s's log are not known: %v", side, err)
}

// planSkip plans resuming at source offset o.To. An offset below the confirmed cursor would duplicate records, so it is allowed
// only after the source was truncated.
func planSkip(s *model.OrderStep, o model.Order, p Snapshot) {
	cursor := p.confirmedCursor()
	dstTruncated := p.Found && p.Dst.Err == nil && recovery.LostEnd(p.Stored, p.Dst.End)
	cursorInDoubt := dstTruncated || p.Reason == model.ReasonDiverged || p.Reason == model.ReasonPlanLost
	rewinds := p.Reason == model.ReasonSourceTruncated && o.To < cursor.Src
	switch {
	case p.State != model.StateStopped && p.State != model.StateRetrying:
		s.Refused = "the lane is not stopped"
	case noCommandHelps(p) != "":
		s.Refused = noCommandHelps(p)
	case isTopicConflict(p.Reason):
		s.Refused = "skipping to another offset does not fix this: " + model.Remedy(p.Reason, p.Lane)
	case !p.Found:
		s.Refused = "no record of the lane was ever copied"
	case p.Stored.Fault != nil:
		s.Refused = fmt.Sprintf("the lane's stored state is inconsistent (%v): lockstep lanes rebuild %s", p.Stored.Fault, p.Lane)
	case p.Src.Err != nil:
		s.Refused = unknownBounds("source", p.Src.Err)
	case p.Dst.Err != nil:
		s.Refused = unknownBounds("target", p.Dst.Err)
	case o.To < p.Src.Start:
		s.Refused = fmt.Sprintf("the source's log starts at offset %d", p.Src.Start)
	case o.To > p.Src.End:
		s.Refused = fmt.Sprintf("the source's log ends at offset %d", p.Src.End)
	case o.To < cursor.Src && !rewinds:
		s.Refused = Twice(o.To, cursor)
		if dstTruncated {
			s.Refused += fmt.Sprintf("; the target lost the end of its log, so the lane may go back to source offset %d, no further", cursor.Src)
		}
	case o.To == cursor.Src && !cursorInDoubt:
		s.Refused = fmt.Sprintf("the lane is already at source offset %d: lockstep lanes retry %s", cursor.Src, p.Lane)
	default:
		describeSkip(s, o.To, cursor, rewinds, dstTruncated)
	}
}

func describeSkip(s *model.OrderStep, to int64, cursor model.Cursor, rewinds, dstTruncated bool) {
	s.Leaves = to - cursor.Src
	switch {
	case rewinds:
		s.Does = fmt.Sprintf("goes back to source offset %d from %d, which the source does not have any more", to, cursor.Src)
		s.Leaves = cursor.Src - to
	case s.Leaves == 0:
		s.Does = fmt.Sprintf("resumes at source offset %d, and skips nothing", to)
	case s.Leaves == 1:
		s.Does = fmt.Sprintf("skips source offset %d, and resumes at %d", cursor.Src, to)
	default:
		s.Does = fmt.Sprintf("skips source offsets %d to %d, and resumes at %d", cursor.Src, to-1, to)
	}
	if dstTruncated && !rewinds {
		s.Does += fmt.Sprintf("; the target lost the end of its log after target offset %d", cursor.Dst)
	}
}

// confirmedCursor returns how far the lane has certainly copied. That is the in-memory cursor, unless it lags the stored one
// or is in doubt. If the target lost the end of its log, it is the stored cursor moved back to the target's end offset.
func (p Snapshot) confirmedCursor() model.Cursor {
	stored := p.Stored.Cursor
	if p.Dst.Err == nil {
		stored = recovery.Certain(p.Stored, p.Dst.End)
	}
	dstTruncated := p.Dst.Err == nil && recovery.LostEnd(p.Stored, p.Dst.End)
	if dstTruncated || p.Cursor.Src < stored.Src {
		return stored
	}
	if p.Reason == model.ReasonDiverged || p.Reason == model.ReasonPlanLost {
		return stored // these reasons put the in-memory cursor in doubt
	}
	return p.Cursor
}

// isTopicConflict reports whether a lane stopped because one of its topics was replaced, or its target topic is not the link's.
func isTopicConflict(r model.Reason) bool {
	switch r {
	case model.ReasonRecreated, model.ReasonTargetLost, model.ReasonNotEmpty, model.ReasonOtherLink, model.ReasonCycle:
		return true
	}
	return false
}

// RebuildHelps reports whether a rebuild is the remedy for a stop reason. Rebuilding "all" selects the lanes with such a reason.
func RebuildHelps(r model.Reason) bool {
	switch r {
	case model.ReasonTargetLost, model.ReasonPlanLost, model.ReasonDiverged, model.ReasonSourceTruncated:
		return true
	}
	return false
}

// mirrorDamaged reports whether the mirror of a running lane differs from the source, or has deleted records that the source
// still has.
func (p Snapshot) mirrorDamaged() bool {
	running := p.State == model.StateCopying || p.State == model.StateFinished
	if !p.Found || !running || p.Src.Err != nil || p.Dst.Err != nil {
		return false
	}
	return p.Differs || p.Dst.Start > 0 && p.lacksLogStart()
}

// lacksLogStart reports whether the source has records from before the mirror's first one.
func (p Snapshot) lacksLogStart() bool {
	return recovery.FirstHeld(p.Stored, p.currentIdentity(), p.Dst.Start) > p.Src.Start
}

func planRebuild(s *model.OrderStep, p Snapshot) {
	switch {
	case p.State != model.StateStopped && p.dstGone:
		s.Refused = "the lane is not stopped yet; its mirror is gone, so run this command again once it shows target_lost"
	case p.State != model.StateStopped && !p.mirrorDamaged():
		s.Refused = "the lane is not stopped"
		if p.Found && p.Src.Err == nil && p.Dst.Err == nil && p.lacksLogStart() {
			s.Refused += "; " + model.HistoryAdvice(p.Lane).String()
		}
	case noCommandHelps(p) != "":
		s.Refused = noCommandHelps(p)
	case isTopicConflict(p.Reason) && p.Reason != model.ReasonTargetLost:
		s.Refused = "a rebuild does not fix this: " + model.Remedy(p.Reason, p.Lane)
	case !p.Found && p.Reason != model.ReasonTargetLost: // a mirror may be deleted while it is padded
		s.Refused = "no record of the lane was ever copied"
	case p.Src.Err != nil:
		s.Refused = unknownBounds("source", p.Src.Err)
	case p.dstPartMissing():
		s.Does = fmt.Sprintf("recreates the target topic %s or adds partitions to it, and copies again from source offset %d", p.Now.DstTopic, p.Src.Start)
	case p.Dst.Err != nil:
		s.Refused = unknownBounds("target", p.Dst.Err)
	case p.Dst.End == p.Dst.Start:
		s.Does = fmt.Sprintf("copies again from source offset %d, into the empty target partition", p.Src.Start)
	default:
		s.Deletes = p.Dst.End - p.Dst.Start
		s.Does = fmt.Sprintf("deletes target offsets %d to %d, and copies again from source offset %d", p.Dst.Start, p.Dst.End-1, p.Src.Start)
		s.Refused = whyUndeletable(p)
	}
	if s.Refused == "" && p.Found {
		s.Leaves = max(0, p.Src.Start-recovery.FirstHeld(p.Stored, p.currentIdentity(), p.Dst.Start))
	}
}

// NeedsNewTarget reports whether a rebuild must wait until the target topic is created, or gets more partitions. A lane that
// was already stopped shows a deleted mirror only some seconds later.
func (p Snapshot) NeedsNewTarget() bool {
	return p.dstGone || p.Reason == model.ReasonTargetLost && (p.dstPartMissing() || p.Now.Dst.Differs(p.dstID))
}

func (p Snapshot) dstPartMissing() bool { return p.dstGone || int(p.Lane.Partition) >= p.dstParts }

// currentIdentity returns the lane's identity with the target topic's current id.
func (p Snapshot) currentIdentity() model.Identity {
	id := p.Now
	id.Dst = p.dstID
	return id
}

func whyUndeletable(p Snapshot) string {
	switch {
	case p.deleteErr == nil:
		return ""
	case errors.Is(p.deleteErr, kerr.PolicyViolation):
		return fmt.Sprintf("target topic %s is compacted only, and Kafka deletes no records of such a topic on demand: delete it on the target, and rebuild its lanes once they show target_lost; lockstep gaps --export first saves what only it has", p.Now.DstTopic)
	case kafka.Unsupported(p.deleteErr):
		return fmt.Sprintf("the target's records cannot be deleted: %v; delete topic %s on the target, then run this command again", p.deleteErr, p.Now.DstTopic)
	}
	return fmt.Sprintf("the target's records cannot be deleted: %v", p.deleteErr)
}

// planAccept plans appending a recreated source topic to the mirror of the former one.
func planAccept(s *model.OrderStep, p Snapshot) {
	switch {
	case p.State != model.StateStopped || p.Reason != model.ReasonRecreated:
		s.Refused = "the lane is not stopped as recreated"
	case errors.Is(p.Src.Err, errNoPartition):
		s.Does = "stops the lane: the new source topic has no such partition; the target keeps its copy"
	case p.Src.Err != nil:
		s.Refused = unknownBounds("source", p.Src.Err)
	case p.Dst.Err != nil:
		s.Refused = unknownBounds("target", p.Dst.Err)
	case p.Stored.Opening.Identity.Dst.Differs(p.dstID):
		s.Refused = "the target topic was recreated too: delete it there, then lockstep lanes rebuild " + p.Lane.String()
	default:
		s.Does = fmt.Sprintf("copies the new source topic from its offset %d, after target offset %d; the old topic's records stay, and what it held after offset %d is unknown",
			p.Src.Start, p.Dst.End, p.Stored.Cursor.Src)
	}
}

// planAdopt plans a lane's first copy into a target partition that already has records.
func planAdopt(s *model.OrderStep, o model.Order, p Snapshot) {
	switch {
	case p.State == model.StateStopped && (p.Reason == model.ReasonOtherLink || p.Reason == model.ReasonCycle):
		s.Refused = "another link writes to the target topic: " + model.Remedy(p.Reason, p.Lane)
	case p.State != model.StateStopped || p.Reason != model.ReasonNotEmpty:
		s.Refused = "the lane is not stopped as not_empty"
	case p.Found:
		s.Refused = "the lane has copied before: lockstep lanes retry " + p.Lane.String()
	case p.Src.Err != nil:
		s.Refused = unknownBounds("source", p.Src.Err)
	case p.Dst.Err != nil:
		s.Refused = unknownBounds("target", p.Dst.Err)
	case o.Match: // the caller describes the effect, after matching the records
	default:
		s.Does = fmt.Sprintf("copies from source offset %d, after target offset %d; the target's existing records stay, and synced groups resume after them", p.From, p.Dst.End)
		s.Leaves = max(0, p.From-p.Src.Start)
		if s.Leaves > 0 {
			s.Does += fmt.Sprintf("; source offsets %d to %d are not copied, and a group whose committed offset is below %d skips them on the target", p.Src.Start, p.From-1, p.From)
		}
		if p.From < p.Src.End {
			s.Does += fmt.Sprintf("; any of source offsets %d to %d that the target holds already will be there twice", p.From, p.Src.End-1)
		}
	}
}

// planRefresh plans emptying a staging link's mirror and copying it again. Unlike a rebuild, it accepts the POLICY_VIOLATION of a
// compacted mirror, because a refresh changes cleanup.policy first.
func planRefresh(s *model.OrderStep, o model.Order, p Snapshot) {
	switch {
	case noCommandHelps(p) != "":
		s.Refused = noCommandHelps(p)
	case isTopicConflict(p.Reason) && p.Reason != model.ReasonTargetLost && p.Reason != model.ReasonRecreated:
		s.Refused = "the target topic is not this link's: " + model.Remedy(p.Reason, p.Lane)
	case p.Src.Err != nil:
		s.Refused = unknownBounds("source", p.Src.Err)
	case p.dstPartMissing() && p.Reason == model.ReasonTargetLost:
	case p.Dst.Err != nil:
		s.Refused = unknownBounds("target", p.Dst.Err)
	case !errors.Is(p.deleteErr, kerr.PolicyViolation):
		s.Refused = whyUndeletable(p)
	}
	s.Does = "empties the target partition and copies it again"
	if !o.Period.IsZero() {
		s.Does = model.RefreshesPeriod
	}
}

// Twice returns the rejection for resuming at source offset to, which is below the cursor at and would duplicate records.
func Twice(to int64, at model.Cursor) string {
	return fmt.Sprintf("resuming at source offset %d would copy records twice: the target holds everything below source offset %d, up to target offset %d",
		to, at.Src, at.Dst)
}
