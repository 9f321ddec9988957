package replicator

import (
	"fmt"

	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator/internal/recovery"
)

// step is how a lane is opened.
type step int

const (
	stepFresh      step = iota // never copied: from the link's start
	stepClean                  // drained, and the target is unchanged since: same term
	stepRecover                // seal, then read how far the older term got
	stepReposition             // seal, then resume where an operator's command says
	stepContinue               // read how far a dense opening got, and stay in its term
	stepStop
)

// decide chooses how a lane is opened, from its stored state and its target's offsets. For stepStop it also returns why.
func decide(e *entry, owner string) (step, model.Reason, string) {
	if e.intent.repositions(e, owner) {
		return stepReposition, "", ""
	}
	if e.sealsPadding {
		return stepRecover, "", ""
	}
	if !e.found {
		if e.start != e.end {
			return stepStop, model.ReasonNotEmpty, fmt.Sprintf("target %s/%d holds offsets %d to %d and this link has no state for it",
				e.part.Topic, e.part.Partition, e.start, e.end-1)
		}
		return stepFresh, "", ""
	}
	was := e.state.Opening.Identity
	switch {
	case was.Src.Differs(e.ident.Src):
		return stepStop, model.ReasonRecreated, fmt.Sprintf("source topic has id %s, the copied topic had id %s", e.ident.Src, was.Src)
	case !recovery.SameTarget(was, e.ident):
		return stepStop, model.ReasonTargetLost, fmt.Sprintf("target topic is %s with id %s, but the lane copied to %s with id %s",
			e.ident.DstTopic, e.ident.Dst, was.DstTopic, was.Dst)
	case e.end < e.state.Cursor.Dst && markerLost(e):
		return stepRecover, "", ""
	case e.end < e.state.Cursor.Dst:
		return stepStop, model.ReasonDiverged, fmt.Sprintf("target log ends at %d, the state says %d records were copied up to %d%s",
			e.end, e.state.Cursor.Count, e.state.Cursor.Dst, remainderText(e.state, e.end))
	case e.clean(owner):
		return stepClean, "", ""
	}
	return stepRecover, "", ""
}

// Obstacle returns why a lane would stop when it is opened, by its stored state (nil if it has none) and the start and end
// offsets of its target partition. The reason is empty when it would not.
func Obstacle(partition int32, ident model.Identity, state *offsetsync.LaneState, start, end int64) (model.Reason, string) {
	e := &entry{ident: ident, part: kafka.Part{Topic: ident.DstTopic, Partition: partition}, start: start, end: end, found: state != nil}
	if e.found {
		e.state = *state
	}
	_, reason, detail := decide(e, "")
	return reason, detail
}

// OtherSource returns how the source cluster of the given name and id differs from the one that a link copied from, "" if it
// does not.
func OtherSource(name string, c offsetsync.Claim, id string) string {
	if !otherSource(c, id) {
		return ""
	}
	return otherSourceText(name, c, id)
}

// unchanged reports whether the lane ended cleanly and nothing happened to its target log since.
func (e *entry) unchanged() bool { return e.state.Clean && e.end == e.state.Cursor.Dst }

// clean reports whether the lane is unchanged, and owner may stay in its term.
func (e *entry) clean(owner string) bool {
	return e.unchanged() && e.state.Opening.Term.N > e.termAbove && e.state.Opening.Term.Owner == owner
}
