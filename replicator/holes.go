package replicator

import (
	"context"
	"fmt"
	"time"

	"lockstep/internal/base/failpoint"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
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
	inFlight         bool
	written          int64 // after the cursor, for the next batch
	coordinatorEpoch int32
	failures         int   // in a row
	spent            int64 // of the budget, model.MaxMarkers
	earnedAt         time.Time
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

// awaitsResponseLocked reports whether the lane has batches or markers in flight.
func (l *lane) awaitsResponseLocked() bool { return len(l.send.inflight) > 0 || l.holes.inFlight }

// markedEndLocked returns the target offset after the lane's acknowledged batches and markers.
func (l *lane) markedEndLocked() int64 { return l.landing.cursor.Dst + l.holes.written }

// markersDueLocked returns how many markers must still be written before a queued batch, so that none of its records lands below
// its source offset.
func (l *lane) markersDueLocked(o *outgoing) int64 {
	if !l.opening.fills {
		return 0
	}
	records := o.count + o.n - l.landing.cursor.Count
	return max(0, o.srcTo-records-l.markedEndLocked())
}

// markersWantedLocked returns the markers that are due for the next batch or, with a backlog, for a later one.
func (l *lane) markersWantedLocked(now time.Time) int64 {
	next := l.markersDueLocked(l.send.queue[0])
	if waited, _ := l.source.points.age(l.landing.cursor.Src, now); waited < backlogAfter {
		return next
	}
	wanted, last, holes := next, next, 0
	for _, o := range l.send.queue {
		due := l.markersDueLocked(o)
		if o.srcTo > l.source.readableLocked()-exactAtEnd || holes >= backlogHoles && due > kafka.MarkersPerRequest {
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

// holeFiller writes hole markers.
type holeFiller struct {
	*link
	queue *queue // lanes whose next batch may wait for markers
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
		} else if m := l.takeMarkers(); m != nil {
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
		l.settleMarkers(markings[i])
	}
	writing[0].m.senders.wake(writing...)
}

// takeMarkers returns the markers that the lane writes now, or nil.
func (l *lane) takeMarkers() *kafka.Marking {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.maySendLocked() || l.awaitsResponseLocked() || l.markersDueLocked(l.send.queue[0]) == 0 {
		return nil
	}
	now := l.m.now()
	wanted := l.markersWantedLocked(now)
	if left := l.holes.affordableLocked(now); wanted > left {
		l.stopFillingLocked(model.ShiftTooManyHoles, fmt.Sprintf("it needs %d markers, and its budget has %d left", wanted, left))
		return nil
	}
	l.holes.inFlight = true
	l.send.sentAt = now
	marker := kafka.Marker{PID: l.opening.term.PID, Epoch: l.opening.term.Epoch, CoordinatorEpoch: l.holes.coordinatorEpoch}
	return &kafka.Marking{Part: l.dstPart(), Marker: marker, Wanted: wanted}
}

// settleMarkers processes the response for markers. A broker appends a repeated marker again, so any doubt leads to a seal.
func (l *lane) settleMarkers(m *kafka.Marking) {
	l.mu.Lock()
	defer l.mu.Unlock()
	defer l.proceedLocked()
	l.holes.inFlight = false
	l.holes.coordinatorEpoch = m.CoordinatorEpoch
	err := m.Err
	if want := l.markedEndLocked() + m.Sent; err == nil && m.End < want {
		err = fmt.Errorf("the target's log ends at offset %d, not at %d", m.End, want)
	}
	switch {
	case err == nil:
		l.holes.written += m.Sent
		l.holes.spent += m.Sent
		l.holes.failures = 0
		l.opening.at = l.m.now()
	case kafka.MarkersRefused(err):
		l.stopFillingLocked(model.ShiftHoles, "the target refuses markers: "+err.Error())
	default:
		l.markersFailedLocked(err)
	}
}

// markerTries is after how many failures in a row, each followed by a seal that succeeded, a lane does without markers.
const markerTries = 10

func (l *lane) markersFailedLocked(err error) {
	l.send.inDoubtTo = max(l.send.inDoubtTo, l.landing.cursor.Count+1)
	l.m.dstLeaders.Stale(l.dstPart(), -1)
	if l.phase != phaseCopying {
		return
	}
	l.send.failures++
	l.holes.failures++
	if l.holes.failures >= markerTries {
		l.fallBackLocked(model.ShiftHoles, "markers keep failing: "+err.Error())
	}
	_, reason := kafka.Classify(err)
	l.fault.atSource = false
	l.noteFaultLocked(reason, "write markers for a hole: "+err.Error(), l.m.now())
	l.markFencedLocked()
}

// stopFillingLocked reopens a running lane so that it passes holes without markers. That opening reports the shift.
func (l *lane) stopFillingLocked(cause model.ShiftCause, why string) {
	if l.runningLocked() {
		l.fallBackLocked(cause, why)
		l.restartCleanlyLocked("it continues with shifted offsets")
	}
}

func (l *lane) fallBackLocked(cause model.ShiftCause, why string) {
	l.opening.fallback = cause
	l.m.log.Warn("a lane continues with shifted offsets", "lane", l.id.String(), "source_offset", l.landing.cursor.Src, "cause", why)
}

// restartCleanlyLocked drains the lane and opens it again, which takes no offset.
func (l *lane) restartCleanlyLocked(detail string) {
	d := &departure{state: model.StateOpening, detail: detail}
	l.departLocked(d)
	l.m.spawn(func(ctx context.Context) { l.m.drainer.awaitDrained(ctx, []*lane{l}, d) })
}
