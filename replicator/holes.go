package replicator

import (
	"context"
	"fmt"
	"time"

	"lockstep/internal/base/failpoint"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/offsetsync"
)

// A hole is a run of source offsets with nothing to copy. In an opening that fills holes, the lane gives each of them a marker on
// the target before it sends the next batch. DESIGN.md has the rules.

// A lane that has a backlog of holes writes their markers ahead of the records between them, so that those can be merged.
const (
	backlogAfter = time.Minute
	backlogHoles = 32   // fewer among the queued batches cost too little time to be worth a shift
	exactAtEnd   = 1000 // so many of the source's last offsets, where most stored offsets lie, get no markers ahead
)

// markerEvery is how often a lane earns a marker, besides those for its records: 20 million a day.
const markerEvery = 24 * time.Hour / 20_000_000

// holeState is a lane's hole markers.
type holeState struct {
	fills            bool // as in offsetsync.Opening
	inFlight         bool
	written          int64 // after the cursor, for the next batch
	coordinatorEpoch int32
	failures         int   // in a row
	spent            int64 // of the budget, model.MaxMarkers
	earnedAt         time.Time
}

// resetLocked starts an opening. The budget and the count of failures outlast it.
func (s *holeState) resetLocked(o offsetsync.Opening) {
	s.fills = o.Fills
	s.written = 0
	s.coordinatorEpoch = 0
}

// affordableLocked returns how many markers the lane may write now.
func (s *holeState) affordableLocked(now time.Time) int64 {
	if earned := int64(now.Sub(s.earnedAt) / markerEvery); earned > 0 {
		s.spent = max(0, s.spent-earned)
		s.earnedAt = now
	}
	return model.MaxMarkers - s.spent
}

// landedLocked is called when the target has written a batch of so many records.
func (s *holeState) landedLocked(records int64) {
	s.written = 0
	s.spent = max(0, s.spent-records*model.MarkersPerRecord)
}

// endLocked returns the target offset after the lane's acknowledged batches and markers.
func (s *holeState) endLocked(cursor model.Cursor) int64 { return cursor.Dst + s.written }

// dueLocked returns how many markers must still be written before a queued batch, so that none of its records lands below
// its source offset.
func (s *holeState) dueLocked(o *outgoing, cursor model.Cursor) int64 {
	if !s.fills {
		return 0
	}
	records := o.count + o.n - cursor.Count
	return max(0, o.srcTo-records-s.endLocked(cursor))
}

// wantedLocked returns the markers that are due for the first queued batch or, with a backlog, for a later one.
func (s *holeState) wantedLocked(queue []*outgoing, cursor model.Cursor, source *sourceState, now time.Time) int64 {
	next := s.dueLocked(queue[0], cursor)
	if source.waitedLocked(cursor.Src, now) < backlogAfter {
		return next
	}
	wanted, last, holes := next, next, 0
	for _, o := range queue {
		due := s.dueLocked(o, cursor)
		if o.srcTo > source.readableLocked()-exactAtEnd || holes >= backlogHoles && due > kafka.MarkersPerRequest {
			break
		}
		if due > last {
			last = due
			holes++
		}
		if due <= kafka.MarkersPerRequest {
			wanted = due
		}
	}
	if holes < backlogHoles {
		return next
	}
	return wanted
}

// takeLocked notes that markers are in flight, and returns the marker of term t.
func (s *holeState) takeLocked(t model.Term) kafka.Marker {
	s.inFlight = true
	return kafka.Marker{PID: t.PID, Epoch: t.Epoch, CoordinatorEpoch: s.coordinatorEpoch}
}

// settleLocked counts the markers of a response. It returns an error unless all of them are known to be written.
func (s *holeState) settleLocked(m *kafka.Marking, cursor model.Cursor) error {
	s.inFlight = false
	s.coordinatorEpoch = m.CoordinatorEpoch
	if m.Err != nil {
		return m.Err
	}
	if want := s.endLocked(cursor) + m.Sent; m.End < want {
		return fmt.Errorf("the target's log ends at offset %d, not at %d", m.End, want)
	}
	s.written += m.Sent
	s.spent += m.Sent
	s.failures = 0
	return nil
}

// markerTries is after how many failures in a row, each followed by a seal that succeeded, a lane does without markers.
const markerTries = 10

// countFailureLocked counts a failed request, and reports whether the lane is to do without markers.
func (s *holeState) countFailureLocked() bool {
	s.failures++
	return s.failures >= markerTries
}

// holeFiller writes hole markers.
type holeFiller struct {
	*link
	drainer *drainer
	queue   *queue // lanes whose next batch may wait for markers
}

// fill writes markers for lanes of one target broker, in one request. A lane that needs more is queued again by its sender.
func (hf *holeFiller) fill(ctx context.Context, lanes []*lane) {
	if !hf.suspension.await(ctx) {
		hf.queue.push(lanes...)
		return
	}
	leader, _ := hf.dstLeaders.Lookup(lanes[0].dstPart())
	var writing []*lane
	var markings []*kafka.Marking
	for _, l := range lanes {
		if own, _ := hf.dstLeaders.Lookup(l.dstPart()); own.Broker != leader.Broker {
			hf.queue.push(l)
		} else if m := hf.take(l); m != nil {
			writing = append(writing, l)
			markings = append(markings, m)
		}
	}
	if len(writing) == 0 {
		return
	}
	failpoint.Pass("before_markers")
	hf.markers.WriteMarkers(ctx, leader.Broker, markings)
	failpoint.Pass("after_markers")
	for i, l := range writing {
		hf.settle(l, markings[i])
	}
	writing[0].m.senders.wake(writing...)
}

// take returns the markers that a lane writes now, or nil.
func (hf *holeFiller) take(l *lane) *kafka.Marking {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.maySendLocked() || l.awaitsResponseLocked() || l.holes.dueLocked(l.send.queue[0], l.landing.cursor) == 0 {
		return nil
	}
	now := hf.now()
	wanted := l.holes.wantedLocked(l.send.queue, l.landing.cursor, &l.source, now)
	if left := l.holes.affordableLocked(now); wanted > left {
		hf.stopFillingLocked(l, model.ShiftTooManyHoles, fmt.Sprintf("it needs %d markers, and its budget has %d left", wanted, left))
		return nil
	}
	marker := l.holes.takeLocked(l.opening.term)
	l.send.sentAt = now
	return &kafka.Marking{Part: l.dstPart(), Marker: marker, Wanted: wanted}
}

// settle processes the response for a lane's markers. A broker appends a repeated marker again, so any doubt leads to a seal.
func (hf *holeFiller) settle(l *lane, m *kafka.Marking) {
	l.mu.Lock()
	defer l.mu.Unlock()
	defer l.proceedLocked()
	switch err := l.holes.settleLocked(m, l.landing.cursor); {
	case err == nil:
		l.dense.since = hf.now()
	case kafka.MarkersRefused(err):
		hf.stopFillingLocked(l, model.ShiftHoles, "the target gets no markers: "+err.Error())
	default:
		hf.handleFailureLocked(l, err)
	}
}

func (hf *holeFiller) handleFailureLocked(l *lane, err error) {
	l.send.inDoubtTo = max(l.send.inDoubtTo, l.landing.cursor.Count+1)
	hf.dstLeaders.Stale(l.dstPart(), -1)
	if l.phase != phaseCopying {
		return
	}
	l.send.failures++
	if l.holes.countFailureLocked() {
		hf.fallBackLocked(l, model.ShiftHoles, "markers keep failing: "+err.Error())
	}
	_, reason := kafka.Classify(err)
	l.fault.atSource = false
	l.noteFaultLocked(reason, "write markers for a hole: "+err.Error(), hf.now())
	l.markFencedLocked()
}

// stopFillingLocked reopens a running lane so that it passes holes without markers. That opening reports the shift.
func (hf *holeFiller) stopFillingLocked(l *lane, cause model.ShiftCause, why string) {
	if l.runningLocked() {
		hf.fallBackLocked(l, cause, why)
		hf.drainer.restartCleanlyLocked(l, "it continues with shifted offsets")
	}
}

func (hf *holeFiller) fallBackLocked(l *lane, cause model.ShiftCause, why string) {
	l.shift.fallback = cause
	hf.log.Warn("a lane continues with shifted offsets", "lane", l.id.String(), "source_offset", l.landing.cursor.Src, "cause", why)
}

// restartCleanlyLocked drains a lane and opens it again, which takes no offset.
func (dr *drainer) restartCleanlyLocked(l *lane, detail string) {
	d := &departure{state: model.StateOpening, detail: detail}
	l.departLocked(d)
	dr.spawn(func(ctx context.Context) { dr.awaitDrained(ctx, []*lane{l}, d) })
}
