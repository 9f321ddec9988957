package replicator

import (
	"fmt"
	"slices"
	"time"

	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/replicator/internal/logread"
	"lockstep/replicator/internal/orders"
	"lockstep/replicator/term"
)

// LinkStatus is a link's present state.
type LinkStatus struct {
	Link  string
	Owner string
	Term  uint64
	Seal  term.Way // how this link writes markers; empty before its first seal
	// Reason, Detail, Remedy and Since are set while the whole link is stalled.
	Reason model.Reason
	Detail string
	Remedy string
	Advice *model.Advice // Remedy as data
	Since  time.Time
	// Uncopied says that no process copies the link, although one should. The manager cannot tell; the service sets it.
	Uncopied bool
	Lanes    []model.LaneStatus
	Batches  map[string]int64 // acknowledged batches, by form: pass, rebuild or merge
	// SourceRoundTrip and TargetRoundTrip are the network round trips to the clusters; 0 while one is not known.
	SourceRoundTrip, TargetRoundTrip time.Duration
	// Removed is what the lanes of retired topics had counted, by metric. The link's counters include it.
	Removed map[string]float64
}

// Status returns the present state of the link and of all its lanes, in order.
func (m *Manager) Status() LinkStatus { return m.StatusInto(nil) }

// StatusInto is Status for a caller that polls: the result's Lanes overwrite buffer, if it is large enough.
func (m *Manager) StatusInto(buffer []model.LaneStatus) LinkStatus {
	now, pauses := m.now(), m.pauses()
	_, paused := pauses.Link()
	// A node that has not found its cluster may itself be part of the owner, so a pause says more.
	if b := m.Standby(); b != nil && (m.opt.Owner != "" || !paused) {
		remedy, advice := model.CmdTakeOver.With().In("none needed: this instance takes over when that instance exits or sends no heartbeat for half a minute; ",
			", in place of this process, does not wait").Fields()
		return LinkStatus{Link: m.opt.Link, Owner: b.Owner, Seal: m.sealWay(), Batches: map[string]int64{}, Reason: model.ReasonSuperseded, Since: b.Since,
			Detail: fmt.Sprintf("standing by: instance %s owns the link since %s", b.Owner, b.Claimed.UTC().Format(time.RFC3339)), Remedy: remedy, Advice: advice}
	}
	s := LinkStatus{Link: m.opt.Link, Owner: m.opt.Owner, Term: m.terms.newest().N, Seal: m.sealWay(), Batches: make(map[string]int64)}
	s.SourceRoundTrip = m.load.Source.Shown()
	s.TargetRoundTrip = m.load.Target.Shown()
	if r := m.source.replacement(); r != nil {
		s.Reason = model.ReasonSourceReplaced
		s.Detail = r.Detail
		s.Since = r.Since
	} else if p, ok := pauses.Link(); ok {
		s.Reason = model.ReasonPaused
		s.Detail = orders.PauseText(p)
		s.Since = p.At
	}
	s.Remedy, s.Advice = model.LaneAdvice(s.Reason, model.Lane{Link: m.opt.Link}, 0).Fields()
	lanes, removed := m.allAndRemoved()
	s.Lanes = slices.Grow(buffer[:0], len(lanes))
	s.Removed = removed.counters
	forms := removed.forms
	for _, l := range lanes {
		ls := l.status(now)
		if p, ok := pauses.Of(l.id.Topic); ok && (ls.Reason == model.ReasonPaused || ls.Reason == model.ReasonFailedOver || p.Final) {
			ls.Remedy, ls.Advice = p.Advice(l.id.Link).Fields()
			if !p.Final { // the lane may be younger than the pause, or was first stopped by another, such as that of a discarded wave
				ls.Reason = model.ReasonPaused
				ls.Detail = orders.PauseText(p)
				ls.Since = p.At
			}
			// The topic may have been paused before its failover. Later changes to a moved topic are no fault of its lanes.
			if p.Final && ls.State == model.StatePaused || p.Final && !p.Restores && ls.State == model.StateStopped {
				ls.State = model.StatePaused
				ls.Reason = model.ReasonFailedOver
				ls.Detail = orders.PauseText(p)
			}
		}
		s.Lanes = append(s.Lanes, ls)
		l.landing.countForms(&forms)
	}
	for f := range formCount {
		if len(lanes) > 0 {
			s.Batches[f.String()] = forms[f]
		}
	}
	return s
}

func (l *lane) status(now time.Time) model.LaneStatus {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := model.LaneStatus{
		Lane: l.id, DstTopic: l.ident.DstTopic, State: l.state, Reason: l.reason, Detail: l.detail, Since: l.since,
		Term: l.opening.term.N, Opening: l.opening.n, Cursor: l.landing.cursor,
		SrcStart: l.source.start, SrcStable: l.source.stable, SrcEnd: l.source.end, Readable: l.source.readableLocked(), DstEnd: l.target.end,
		Records: l.landing.copied.records, Bytes: l.landing.copied.bytes, Transactional: l.source.transactional, Producers: l.source.producers,
		Rules: l.rules.statusLocked(l.target.start), AtSource: l.state == model.StateRetrying && l.fault.atSource,
	}
	if l.phase.stopped() {
		s.SkipTo = l.skipTo
	}
	s.Remedy, s.Advice = l.adviceLocked(s.SkipTo).Fields()
	s.Told = l.source.updatedAt
	if l.fetchingLocked(now) && !l.fetch.replica.inUse && !l.fault.atSource {
		s.Told = now
	}
	s.AfterStop = l.stopAt.afterStopLocked(l.source.readableLocked(), l.prepare.at.src)
	if l.opening.n > 0 && (s.AfterStop == 0 || s.LagRecords() > 0) {
		waited, atLeast := l.source.points.age(l.landing.cursor.Src, now)
		s.LagSeconds = waited.Seconds()
		s.LagAtLeast = atLeast
	} else {
		s.LagAtLeast = s.LagRecords() > 0
	}
	if s.State == model.StateCopying && s.LagRecords() > 0 {
		if detail := l.throttledLocked(now); detail != "" {
			s.Reason = model.ReasonThrottled
			s.Detail = detail
			s.Remedy = model.Remedy(model.ReasonThrottled, l.id)
		}
		if detail := l.target.belowMinISR; detail != "" {
			s.Reason = model.ReasonMinISR
			s.Detail = detail
			s.Remedy = model.Remedy(model.ReasonMinISR, l.id)
		} else if s.LagSeconds >= l.send.cut.behindAfter(l.source.transactional).Seconds() && !l.fault.activeLocked() {
			s.Bottleneck = l.m.bottleneckLocked(l, now)
		}
	}
	return s
}

// Reached reports whether every given lane has copied all records below its source offset. Stopped, paused and closed lanes
// are not waited for, and are returned instead.
func (m *Manager) Reached(ends map[model.Lane]int64) (done bool, stopped []model.LaneStatus) {
	done = true
	now := m.now()
	rest := make(map[kafka.Part]kafka.Read) // lanes before their end whose polls return nothing
	for id, end := range ends {
		l := m.lane(id)
		if l == nil {
			done = false
			continue
		}
		switch s := l.status(now); s.State {
		case model.StateStopped, model.StatePaused, model.StateClosed:
			stopped = append(stopped, s)
			continue
		case model.StateFinished:
			continue
		case model.StateWaiting, model.StateOpening, model.StateCopying, model.StateRetrying, model.StateDraining:
		}
		next := l.fetch.nextOffset() // read before reached: a later fetch response moves it past records that are not copied yet
		done = done && l.reached(end)
		if next < end {
			rest[l.srcPart()] = kafka.Read{Offset: next, MaxBytes: logread.OneBatchFetch}
		}
	}
	return done && m.noRecords(rest), stopped
}

// noRecords reports whether source logs are proven to have no readable records from the given offsets on. A poll does not prove
// that: it also returns nothing under a quota, or when a read from tiered storage is late.
func (lk *link) noRecords(from map[kafka.Part]kafka.Read) bool {
	if len(from) == 0 {
		return true
	}
	got := lk.src.ReadMany(lk.work, from, !lk.opt.ReadUncommitted)
	for p := range from {
		if f, ok := got[p]; !ok || f.Err != nil || len(f.Partition.RecordBatches) > 0 {
			return false
		}
	}
	return true
}
