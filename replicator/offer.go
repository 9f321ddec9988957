package replicator

import (
	"context"
	"fmt"
	"time"

	"lockstep/internal/base/pause"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator/batch"
)

// Assignment is a lane that this process is to copy.
type Assignment struct {
	Lane     model.Lane
	Identity model.Identity
	Limits   batch.Limits
	Born     bool // the topic is newer than the link, so a fixed `start` does not apply to it
	// Epoch orders the assignments of one lane to the workers of one owner: a later one has a larger number. 0 where there is
	// one worker only.
	Epoch uint64
}

// Offer assigns lanes to the manager; it may be called again with the same ones. A lane whose topic was recreated on either
// cluster stops. A released lane resumes, unless its topic is paused.
func (m *Manager) Offer(as []Assignment) {
	m.offers.Lock()
	defer m.offers.Unlock()
	pauses := m.pauses()
	var fresh []*lane
	for _, a := range as {
		l, found := m.laneFor(a)
		switch pause, paused := pauses.Of(a.Lane.Topic); {
		case l == nil:
		case found:
			l.offer(a)
		case paused:
			m.showPaused(l, m.view, pause)
		default:
			fresh = append(fresh, l)
		}
	}
	m.opener.queueAll(fresh)
	m.stopMissingPartitions(as)
}

// queueAll queues lanes for the opener together, so that the lanes of one broker share their requests.
func (op *opener) queueAll(lanes []*lane) {
	for _, l := range lanes {
		l.mu.Lock()
		l.control.wasOffered = true
		l.startLocked()
		l.mu.Unlock()
	}
	op.openQ.push(lanes...)
}

// offer applies a new offer of a known lane.
func (l *lane) offer(a Assignment) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.control.offered = a.Identity
	l.control.assigned = max(l.control.assigned, a.Epoch)
	l.control.wasOffered = true
	switch {
	case l.control.assigned < l.control.supersededBy: // a stale offer: another worker has a later assignment
	case l.departure != nil:
		l.limits = a.Limits
		l.newTopic = a.Born
		l.restartAfterDrainLocked()
	case l.phase.released():
		l.limits = a.Limits
		l.newTopic = a.Born
		l.resumeLocked()
	case l.control.awaitsTopicLocked():
		if a.Identity.Dst != l.control.intent.lost || a.Identity.Dst.IsZero() { // the new mirror that a rebuild waits for
			l.limits = a.Limits
			l.restartLocked()
		}
	default:
		l.applyTopicChangeLocked(a)
		if l.recreatedLocked() || l.mirrorLostLocked() {
			l.m.restartRestoredLater(l)
		}
	}
}

// expectTimeout is how long a lane's next worker waits for its leaders before it takes the lane anyway: a cluster that is down
// must not keep a node from being drained.
const expectTimeout = time.Second

// Expect looks up the leaders of a lane that this worker is about to get, so that the lane resumes at once when it is offered.
// ready is called when they are known and no long poll would keep the lane waiting, or after a second.
// The caller calls end once, after the lane was offered or assigned elsewhere.
func (m *Manager) Expect(id model.Lane, ident model.Identity, ready func()) (end func()) {
	src := kafka.Part{Topic: id.Topic, ID: ident.Src, Partition: id.Partition}
	dst := kafka.Part{Topic: ident.DstTopic, ID: ident.Dst, Partition: id.Partition}
	m.srcLeaders.Want(src)
	m.dstLeaders.Want(dst)
	m.fetchers.expected.Add(1)
	ctx, stop := context.WithTimeout(m.work, expectTimeout)
	m.spawn(func(context.Context) {
		_ = m.srcLeaders.Await(ctx, src) && m.dstLeaders.Await(ctx, dst)
		for m.fetchers.longPolls.Load() > 0 && pause.For(ctx, 2*shortPoll) {
		}
		ready()
	})
	return func() {
		stop()
		m.srcLeaders.Drop(src)
		m.dstLeaders.Drop(dst)
		m.after(longPoll, func() { m.fetchers.expected.Add(-1) }) // the lane is still to be opened
	}
}

// The workers of one owner share its lanes. The Raft leader may reassign a lane whose worker is unreachable but still copies.
// The new worker opens the lane in a new term, which fences the old one. When the old worker's batch is rejected, it finds the
// later assignment in the state topic and closes the lane, instead of taking it back.

// dropReassigned closes the lanes that a worker with a later assignment has opened, and returns the others.
func (op *opener) dropReassigned(_ context.Context, es []*entry) (ok []*entry) {
	for _, e := range es {
		if e.found && e.lane.control.noteSuperseded(e.state.Opening, op.opt.Owner) {
			e.lane.closeReassigned()
			continue
		}
		ok = append(ok, e)
	}
	return ok
}

// closeReassigned closes a lane that another worker has. It is called by the opener, so nothing is in flight.
func (l *lane) closeReassigned() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.releaseLocked(&departure{state: model.StateClosed, detail: fmt.Sprintf("another worker has the lane by assignment %d, this one by %d", l.control.supersededBy, l.control.assigned)})
}

// noticeOtherWorker reopens a lane that another worker has opened since, under any assignment: an idle lane gets no fencing
// error. The opener then finds out which worker has it.
func (m *Manager) noticeOtherWorker(l *lane, v *offsetsync.View) {
	if l.control.assignment() == 0 {
		return // there is only one worker
	}
	st, ok := v.Lane(l.id)
	l.mu.Lock()
	defer l.mu.Unlock()
	if !ok || st.Opening.N <= l.opening.n || st.Opening.Term.Owner != m.opt.Owner {
		return
	}
	switch {
	case l.phase != phaseCopying || l.departure != nil:
	case l.dense.active: // the other worker may have stayed in the term
		l.reopenLocked()
	default:
		l.markFencedLocked()
		l.proceedLocked()
	}
}
