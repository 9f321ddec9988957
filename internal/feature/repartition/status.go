package repartition

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/internal/when"
)

// retryingAfter is how long a temporary error lasts before it is shown, as for lanes.
const retryingAfter = 10 * time.Second

// StopError is an error that lasts until an operator removes its cause. An empty Remedy means the reason's usual one.
type StopError struct {
	Reason model.Reason
	Detail string
	Remedy model.Advice
}

func (e *StopError) Error() string { return e.Detail }

// rejectedError is the target's response to records that it would reject again.
type rejectedError struct{ error }

func (e *rejectedError) Unwrap() error { return e.error }

// registryError says that a record's schema cannot be fetched now.
type registryError struct{ error }

func (t *topic) goneError() error {
	switch t.gone {
	case model.ReasonTargetLost:
		return needsRefresh(t.Config(), t.name, t.gone, "the mirror was deleted")
	case model.ReasonSourceDeleted:
		return &StopError{t.gone, "the source topic was deleted", model.Say("the target keeps its copy until you delete it there")}
	}
	return &StopError{Reason: t.gone, Detail: "the link may not write the mirror"}
}

// fault is why a topic or a partition is not being copied.
type fault struct {
	err      error
	since    time.Time
	atRecord bool // the record at the cursor is not tried again until the rules and limits are read again
}

func (f *fault) set(err error) {
	switch {
	case err == nil, errors.Is(err, errInterrupted):
		*f = fault{}
	case f.err == nil:
		*f = fault{err: err, since: time.Now()}
	default:
		f.err = err
	}
}

// stops reports whether an operator has to act.
func (f *fault) stops() bool {
	_, stopped := errors.AsType[*StopError](f.err)
	_, rejected := errors.AsType[*rejectedError](f.err)
	return stopped || rejected
}

func (t *topic) temporaryFault() bool {
	if t.fault.err != nil {
		return !t.fault.stops()
	}
	for _, p := range t.partitions {
		if p.fault.err != nil && !p.fault.stops() {
			return true
		}
	}
	return false
}

// showIn sets the state that follows from the fault.
func (f *fault) showIn(s *model.LaneStatus) {
	_, reason := kafka.Classify(f.err)
	state, remedy := model.StateRetrying, model.Advice(nil)
	if stop, ok := errors.AsType[*StopError](f.err); ok {
		state, reason, remedy = model.StateStopped, stop.Reason, stop.Remedy
	} else if f.stops() {
		state, remedy = model.StateStopped, model.RejectedAdvice(s.Lane)
	} else if time.Since(f.since) < retryingAfter {
		return
	} else if _, ok := errors.AsType[*registryError](f.err); ok {
		reason = model.ReasonRegistry
	} else if !slices.Contains([]model.Reason{model.ReasonNotAuthorized, model.ReasonNetwork, model.ReasonLeaderUnavailable, model.ReasonMinISR}, reason) {
		remedy = model.Say("none; Lockstep retries automatically")
	}
	switch reason {
	case model.ReasonPaused:
		state = model.StatePaused
	case model.ReasonSourceDeleted:
		state = model.StateClosed
	}
	s.State, s.Reason, s.Detail, s.Since = state, reason, f.err.Error(), f.since
	s.Remedy, s.Advice = remedy.Or(model.LaneAdvice(reason, s.Lane, 0)).Fields()
}

// shown is what a worker has published of its topic.
type shown struct {
	lanes       []model.LaneStatus
	behindSince []time.Time // for each of lanes
	copiedAsOf  time.Time   // what was readable then is copied, except in stopped partitions
	idle        bool        // no worker runs
}

// publish makes the topic's state visible to other goroutines, and logs new faults. A zero copiedAsOf keeps the earlier one.
func (t *topic) publish(idle bool, copiedAsOf time.Time) {
	next := shown{idle: idle}
	for _, n := range t.numbers() {
		next.lanes, next.behindSince = append(next.lanes, t.status(n)), append(next.behindSince, t.partitions[n].behindSince)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	logged := false
	for i := range next.lanes {
		s := &next.lanes[i]
		if i < len(t.shown.lanes) && t.shown.lanes[i].State == s.State && t.shown.lanes[i].Reason == s.Reason {
			s.Since = t.shown.lanes[i].Since
		} else if s.Reason != model.ReasonNone && s.State != model.StatePaused && !logged {
			t.Logger.Warn("a repartitioned topic is not being copied", "lane", s.Lane.String(), "state", s.State, "reason", s.Reason, "detail", s.Detail, "remedy", s.Remedy)
			logged = t.fault.err != nil // which all partitions share
		}
	}
	next.copiedAsOf = copiedAsOf
	if copiedAsOf.IsZero() {
		next.copiedAsOf = t.shown.copiedAsOf
	}
	t.shown = next
}

// status describes a source partition as a lane. It has no target offset, since its records go to all partitions.
func (t *topic) status(n int32) model.LaneStatus {
	p, cfg := t.partitions[n], t.Config()
	s := model.LaneStatus{Lane: model.Lane{Link: cfg.Name, Topic: t.name, Partition: n}, DstTopic: cfg.TargetTopic(t.name),
		State: model.StateCopying, Since: time.Now(), Cursor: model.Cursor{Src: p.Next, SrcEpoch: -1, Dst: -1}, DstEnd: -1,
		SrcStart: p.start, SrcStable: p.readable, SrcEnd: p.end, Readable: p.readable, Told: p.listedAt, Records: p.records, Bytes: p.bytes}
	if t.rules != nil {
		s.Rules = p.counts.Clone()
	}
	switch {
	case !t.opened || !p.begun:
		s.State, s.Readable = model.StateOpening, -1
	case p.Reached > 0:
		s.State, s.AfterStop = model.StateFinished, max(0, p.readable-p.Next)
		s.Detail = fmt.Sprintf("reached stop_at, %s, at source offset %d", when.Text(time.UnixMilli(p.Reached)), p.Next)
	}
	s.LagAtLeast = !p.caughtUp && s.LagRecords() > 0
	if t.fault.err != nil {
		t.fault.showIn(&s)
	} else if p.fault.err != nil {
		p.fault.showIn(&s)
	}
	return s
}

// staleAfter is the age at which a partition's source offsets no longer show that nothing is left to copy.
const staleAfter = 15 * time.Second

// Status returns the source partitions of all topics as lanes, in order.
func (c *Copier) Status() (out []model.LaneStatus) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, t := range c.topics {
		waitingSince := time.UnixMilli(t.writer.waitingSince.Load())
		for i, s := range t.shown.lanes {
			if since := t.shown.behindSince[i]; !since.IsZero() && s.LagRecords() > 0 {
				s.LagSeconds = time.Since(since).Seconds()
			}
			if s.LagRecords() == 0 && s.State != model.StateFinished && time.Since(s.Told) >= staleAfter {
				s.SrcStart, s.SrcStable, s.SrcEnd, s.Readable = -1, -1, -1, -1
			}
			if s.State == model.StateCopying && waitingSince.UnixMilli() > 0 && time.Since(waitingSince) >= retryingAfter {
				s.State, s.Reason, s.Since, s.Remedy = model.StateRetrying, model.ReasonLeaderUnavailable, waitingSince, model.Remedy(model.ReasonLeaderUnavailable, s.Lane)
				s.Detail = "a partition of target topic " + s.DstTopic + " does not acknowledge its records"
			}
			out = append(out, s)
		}
	}
	slices.SortFunc(out, func(a, b model.LaneStatus) int { return a.Compare(b.Lane) })
	return out
}
