package replicator

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"lockstep/internal/model"
	"lockstep/offsetsync"
)

// applyTopicChangeLocked applies changed limits, and stops a lane whose topic was recreated. A lane whose source topic was missing and
// is back with the same id resumes.
func (l *lane) applyTopicChangeLocked(a Assignment) {
	was := l.ident
	back := l.phase.stopped() && l.reason == model.ReasonSourceDeleted
	switch reason := l.reason; {
	case l.phase.stopped() && refusedMirror(reason):
		l.limits = a.Limits
		l.newTopic = a.Born
		l.m.spawn(func(context.Context) { l.m.restart(reason, l) })
	case l.phase.stopped() && !back:
	case was.Src.Differs(a.Identity.Src):
		l.stopLocked(model.ReasonRecreated, fmt.Sprintf("source topic has id %s now, the copied topic had id %s", a.Identity.Src, was.Src))
	case was.Dst.Differs(a.Identity.Dst):
		l.stopLocked(model.ReasonTargetLost, fmt.Sprintf("target topic has id %s now, but the lane copied to id %s", a.Identity.Dst, was.Dst))
	case back:
		l.limits = a.Limits
		l.m.spawn(func(context.Context) { l.m.restart(model.ReasonSourceDeleted, l) })
	case a.Identity.Src.IsZero() && !was.Src.IsZero(): // the accepted source cluster has no topic ids: reopen the lane, to fetch by name
		l.limits = a.Limits
		l.fetch.truncated = l.phase.open()
		l.setTopicsLocked(model.Identity{DstTopic: was.DstTopic, Dst: was.Dst})
		l.proceedLocked()
	default:
		l.limits = a.Limits
	}
}

// stopMissingPartitions stops the lanes of partitions that a recreated target topic lacks, also those of an earlier run. They are never
// offered, but their topic is lost like the others'.
func (m *Manager) stopMissingPartitions(as []Assignment) {
	offered := make(map[string]model.Identity)
	for _, a := range as {
		offered[a.Lane.Topic] = a.Identity
	}
	for _, l := range m.all() {
		if id, ok := offered[l.id.Topic]; ok {
			l.stopIfMirrorRecreated(id)
		}
	}
	m.showGone(m.earlierLanesOfLostMirrors(as), model.ReasonTargetLost, (*lane).stop)
}

// earlierLanesOfLostMirrors returns the lanes that only an earlier run copied, into a mirror that has been recreated since.
func (m *Manager) earlierLanesOfLostMirrors(as []Assignment) (lanes []model.Lane) {
	lost := make(map[string]model.TopicID)
	for _, a := range as {
		if m.copiedToOtherMirror(a.Lane, a.Identity.Dst) {
			lost[a.Lane.Topic] = a.Identity.Dst
		}
	}
	if len(lost) == 0 {
		return nil
	}
	for _, id := range m.earlierLanes() {
		if now, ok := lost[id.Topic]; ok && m.lane(id) == nil && m.copiedToOtherMirror(id, now) {
			lanes = append(lanes, id)
		}
	}
	return lanes
}

// earlierLanes returns the lanes that were ever copied, to show them although they are not offered. One of several workers gets
// none: a lane that it was not given belongs to another.
func (lk *link) earlierLanes() []model.Lane {
	if lk.opt.Shared {
		return nil
	}
	return lk.view.Lanes()
}

// copiedToOtherMirror reports whether a lane copied the current source topic into a mirror with another id than dst.
func (m *Manager) copiedToOtherMirror(id model.Lane, dst model.TopicID) bool {
	st, ok := m.view.Lane(id)
	l := m.lane(id)
	return ok && st.Opening.Identity.Dst.Differs(dst) && (l == nil || !st.Opening.Identity.Src.Differs(l.snapshot().Now.Src))
}

// stopIfMirrorRecreated stops a lane whose target topic was recreated.
func (l *lane) stopIfMirrorRecreated(offered model.Identity) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.phase.active() && l.control.intent == nil && l.control.offered.Dst.Differs(offered.Dst) {
		l.stopLocked(model.ReasonTargetLost, fmt.Sprintf("target topic has id %s now and lacks this partition, but the lane copied to id %s", offered.Dst, l.control.offered.Dst))
	}
}

// Gone stops lanes whose topic no longer exists or whose mirror the link may not write. Lanes that were never offered are
// added, so that the status shows them.
func (m *Manager) Gone(lanes []model.Lane, why model.Reason) {
	if why == model.ReasonSourceDeleted && !m.opt.Shared {
		m.CountDeleted(lanes)
	}
	m.showGone(lanes, why, (*lane).stop)
}

// DeletedEarlier is Gone for lanes whose source topic was deleted before this process had them. It logs and counts nothing.
func (m *Manager) DeletedEarlier(lanes []model.Lane) {
	m.showGone(lanes, model.ReasonSourceDeleted, (*lane).stopQuietly)
}

// showGone stops lanes by calling stop. It first adds those that this process does not have, so that the status shows them.
func (lk *link) showGone(lanes []model.Lane, why model.Reason, stop func(l *lane, why model.Reason, detail string)) {
	for _, id := range lanes {
		a, detail := Assignment{Lane: id}, "the topic does not exist any more"
		if refusedMirror(why) {
			r := lk.refusal(id.Topic)
			a.Identity.DstTopic = r.DstTopic
			detail = cmp.Or(r.Detail, "the link may not write the target topic; lockstep topics list says why")
		}
		st, known := lk.view.Lane(id)
		if known {
			a.Identity = st.Opening.Identity
		}
		l, found := lk.laneFor(a)
		if l == nil {
			continue
		}
		if !found && known {
			l.showStored(st)
		}
		stop(l, why, detail)
	}
}

// showStored sets the stored cursor and term of a lane that is not opened.
func (l *lane) showStored(st offsetsync.LaneState) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.opening.n == 0 {
		l.landing.cursor = st.Cursor
		l.landing.saved = st.Cursor
		l.landing.savedClean = st.Clean
		l.opening.term = st.Opening.Term
		l.opening.n = st.Opening.N
		l.prepare.at.epochs = st.Epochs // a recovery reads them with the cursor
	}
}

// Refusal says that the link may not write the mirror of a topic. The zero value says that it may.
type Refusal struct {
	Reason   model.Reason // other_link or cycle
	Detail   string
	DstTopic string
}

// refusedMirror reports whether a reason says that the link may not write the mirror. Such lanes resume when they are offered again.
func refusedMirror(r model.Reason) bool { return r == model.ReasonOtherLink || r == model.ReasonCycle }

// refusal calls Options.Refusal, if that is set.
func (lk *link) refusal(topic string) Refusal {
	if lk.opt.Refusal == nil {
		return Refusal{}
	}
	return lk.opt.Refusal(topic)
}

// stillRefused stops a lane again that an operator retries while its mirror is refused, or before it has been offered.
func (lk *link) stillRefused(l *lane) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.control.intent == nil || !refusedMirror(l.control.intent.stoppedFor.reason) {
		return false
	}
	r := lk.refusal(l.id.Topic)
	if r.Reason == model.ReasonNone && (l.control.wasOffered || !l.control.offered.Dst.IsZero()) {
		if l.ident != l.control.offered { // it was offered after the retry
			lk.untrackLeadersLocked(l)
			l.setTopicsLocked(l.control.offered)
			lk.trackLeadersLocked(l)
		}
		return false
	}
	l.stopLocked(cmp.Or(r.Reason, l.control.intent.stoppedFor.reason), cmp.Or(r.Detail, "the conflict is over; the lane resumes when its target topic is ready"))
	lk.untrackLeadersLocked(l)
	return true
}

// More than alarmAbove source topics that are deleted within alarmWindow are probably a mistake, and raise an alarm.
const (
	alarmAbove  = 3
	alarmWindow = time.Minute
)

// deletionAlarm counts deleted source topics.
type deletionAlarm struct {
	mu sync.Mutex  // guards at
	at []time.Time // of each topic that was deleted within the window
}

// note counts n topics that were deleted now. It returns how many were within the window, and whether to raise the alarm: once,
// and again only after the count has dropped to alarmAbove or less.
func (v *deletionAlarm) note(now time.Time, n int) (lately int, alarm bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	old := 0
	for old < len(v.at) && now.Sub(v.at[old]) >= alarmWindow {
		old++
	}
	v.at = v.at[old:]
	before := len(v.at)
	for range n {
		v.at = append(v.at, now)
	}
	return len(v.at), before <= alarmAbove && len(v.at) > alarmAbove
}

// CountDeleted counts the topics of lanes that stop because their source topics were deleted. Gone does that itself, unless the
// lanes are shared: then the leader calls it, so that a topic counts once.
func (m *Manager) CountDeleted(lanes []model.Lane) {
	topics := make(map[string]bool)
	for _, l := range lanes {
		topics[l.Topic] = true
	}
	if len(topics) == 0 {
		return
	}
	m.metrics.sourceGone.WithLabelValues(m.opt.Link).Add(float64(len(topics)))
	if lately, alarm := m.deletions.note(m.now(), len(topics)); alarm {
		m.log.Error("many source topics are gone", "topics", lately, "within", alarmWindow,
			"remedy", "find out who deletes topics on the source; the target keeps its copies")
	}
}
