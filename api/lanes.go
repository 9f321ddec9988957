package api

import (
	"math"
	"slices"
	"time"

	"lockstep/internal/model"
)

// NewLane converts a lane's status to its JSON form. A negative log start, last stable or end offset means unknown and becomes
// null, as does every value derived from it.
func NewLane(s model.LaneStatus) Lane {
	l := Lane{
		Link: s.Link, Topic: s.Topic, Partition: s.Partition, TargetTopic: s.DstTopic,
		State: string(s.State), Reason: string(s.Reason), Detail: s.Detail, Since: s.Since.UTC(), Remedy: s.Remedy, Advice: s.Advice,
		Term: s.Term, Opening: s.Opening,
		SourceOffset: s.Cursor.Src, TargetOffset: s.Cursor.Dst,
		SourceStartOffset: Known(s.SrcStart), SourceStableOffset: Known(s.SrcStable), SourceEndOffset: Known(s.SrcEnd),
		TargetEndOffset: Known(s.DstEnd),
		CopiedRecords:   s.Records, CopiedBytes: s.Bytes, Node: s.Node, Moved: s.Moved,
		Bottleneck: newBottleneck(s.Bottleneck), Rules: CountRules(s),
	}
	if s.LagKnown() {
		l.LagRecords = Known(s.LagRecords())
		l.LagSeconds, l.LagAtLeast = Seconds(s.LagSeconds), s.LagAtLeast
	}
	return l
}

// NewGap converts a recorded gap to its JSON form.
func NewGap(g model.Gap) Gap {
	return Gap{
		Link: g.Lane.Link, Topic: g.Lane.Topic, Partition: g.Lane.Partition,
		From: g.From, To: g.To, Offsets: g.To - g.From, Reason: g.Reason, At: g.At.UTC(), TargetFrom: g.DstFrom, TargetTo: g.DstTo,
		Remedy: model.GapAdvice(g).String(),
	}
}

// Shown is the one word under which a lane is counted: the reason of a lane that is stopped or pads, the state of any other.
func (l Lane) Shown() string {
	if l.State == string(model.StateStopped) && l.Reason != "" || l.Reason == string(model.ReasonPadding) {
		return l.Reason
	}
	return l.State
}

// LagOf returns the lag of each lane, in the same order.
func LagOf(lanes []Lane) []Lag {
	out := make([]Lag, 0, len(lanes))
	for _, l := range lanes {
		lag := Lag{Link: l.Link, Topic: l.Topic, Partition: l.Partition, State: l.Shown(), Records: l.LagRecords, Seconds: l.LagSeconds, AtLeast: l.LagAtLeast}
		if l.State == string(model.StatePaused) && l.Reason == string(model.ReasonFailedOver) {
			lag.State = TopicFailedOver
		}
		out = append(out, lag)
	}
	return out
}

// Summarize derives from a link's lanes its state, the number of lanes in each state, and its RPO.
func Summarize(lanes []Lane) (state string, counts Counts, rpo RPO) {
	counts = Counts{Total: len(lanes), ByState: map[string]int{}}
	states, others := map[model.State]int{}, !AllSourceDeleted(lanes)
	for _, l := range lanes {
		counts.ByState[l.Shown()]++
		if l.SourceDeleted() && others {
			l.State = string(model.StateClosed)
		}
		states[model.State(l.State)]++
		rpo.add(l)
	}
	if rpo.UnknownLanes > 0 && rpo.Records != nil && *rpo.Records == 0 {
		rpo.Records, rpo.Seconds = nil, nil // zero would say that nothing is missing
	}
	return linkState(states, len(lanes)), counts, rpo
}

// SourceDeleted reports whether the lane's source partition is gone. Such a lane has no lag, and waits for no operator.
func (l *Lane) SourceDeleted() bool { return l.Reason == string(model.ReasonSourceDeleted) }

// AllSourceDeleted reports whether no lane that is not closed has a source partition. That is an outage, not a retired topic.
func AllSourceDeleted(lanes []Lane) bool {
	return !slices.ContainsFunc(lanes, func(l Lane) bool { return !l.SourceDeleted() && l.State != string(model.StateClosed) })
}

// linkState derives a link's state from its lanes' states. Stopped lanes outrank retrying ones, which outrank starting ones.
// Closed lanes count only if all are closed.
func linkState(states map[model.State]int, total int) string {
	open := total - states[model.StateClosed]
	switch {
	case total > 0 && open == 0:
		return LinkStateClosed
	case open > 0 && states[model.StateStopped] == open:
		return LinkStateStopped
	case open > 0 && states[model.StatePaused] == open:
		return LinkStatePaused
	case open > 0 && states[model.StateFinished] == open:
		return LinkStateFinished
	case states[model.StateStopped] > 0:
		return LinkStateDegraded
	case states[model.StateRetrying] > 0:
		return LinkStateRetrying
	case total == 0 || states[model.StateOpening]+states[model.StateWaiting] > 0:
		return LinkStateOpening
	default:
		return LinkStateCopying
	}
}

// add adds one lane's lag. Closed and failed-over lanes have nothing left to copy, and are skipped.
func (r *RPO) add(l Lane) {
	if l.State == string(model.StateClosed) || l.Reason == string(model.ReasonFailedOver) {
		return
	}
	if l.LagRecords == nil {
		r.UnknownLanes++
		return
	}
	if r.Records == nil {
		r.Records, r.Seconds = new(int64), new(float64)
	}
	*r.Records += *l.LagRecords
	if l.LagSeconds != nil {
		*r.Seconds, r.AtLeast = max(*r.Seconds, *l.LagSeconds), r.AtLeast || l.LagAtLeast
	}
}

// Known converts an offset or count to its JSON form: a negative one means unknown and becomes null.
func Known(offset int64) *int64 {
	if offset < 0 {
		return nil
	}
	return &offset
}

// Seconds rounds to milliseconds, the resolution of the samples. A negative, infinite or NaN value means unknown and becomes null.
func Seconds(s float64) *float64 {
	if math.IsNaN(s) || math.IsInf(s, 0) || s < 0 {
		return nil
	}
	return new(math.Round(s*1000) / 1000)
}

// RoundTripSeconds converts a round trip to seconds, in whole microseconds. Only an unknown round trip becomes 0.
func RoundTripSeconds(d time.Duration) float64 {
	if d <= 0 {
		return 0
	}
	return float64(max(d.Microseconds(), 1)) / 1e6
}
