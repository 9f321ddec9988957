package replicator

import (
	"context"
	"slices"
	"time"

	"lockstep/internal/base/pause"
	"lockstep/internal/model"
)

// drainer ends lanes cleanly: some for a pause, a move or other rules, or all when the manager stops.
type drainer struct {
	*link
	recorder *recorder
}

// departure is the state that a draining lane enters once it has drained.
type departure struct {
	state      model.State
	reason     model.Reason
	detail     string
	onReleased func(model.Lane) // called when the lane is closed; optional
}

// drainPollEvery is how often draining lanes are polled.
const drainPollEvery = 5 * time.Millisecond

// Release drains some lanes while the others keep copying: it stops sending, waits for the produce responses and stores clean
// ends. The lanes then show state s and reason r, and Offer resumes them in the same term, without a marker. Unknown lanes are
// ignored. A stopped lane stays stopped, unless s is StateClosed.
//
// Release returns when all lanes have drained or ctx ends. Draining continues afterwards, and takes long if the target does
// not respond. A lane whose last batch has an unknown outcome gets no clean end, and is sealed when it resumes.
func (m *Manager) Release(ctx context.Context, lanes []model.Lane, s model.State, r model.Reason) {
	var ls []*lane
	for _, id := range lanes {
		if l := m.lane(id); l != nil {
			ls = append(ls, l)
		}
	}
	m.drainer.release(ctx, ls, departure{state: s, reason: r})
}

// Depart is Release into StateClosed without waiting. It calls left for each lane once that is closed, and at once for an
// unknown lane. It does not call left for a lane that was offered again meanwhile.
func (m *Manager) Depart(lanes []model.Lane, left func(model.Lane)) {
	d := &departure{state: model.StateClosed, onReleased: left}
	var ls []*lane
	for _, id := range lanes {
		l := m.lane(id)
		if l == nil {
			left(id)
			continue
		}
		ls = append(ls, l)
	}
	m.drainer.departAll(ls, d)
}

// departAll starts to drain lanes. The returned channel is closed when all are released.
func (dr *drainer) departAll(lanes []*lane, d *departure) (left <-chan struct{}) {
	for _, l := range lanes {
		l.mu.Lock()
		l.departLocked(d)
		l.mu.Unlock()
	}
	done := make(chan struct{})
	dr.spawn(func(ctx context.Context) {
		defer close(done)
		dr.awaitDrained(ctx, lanes, d)
	})
	return done
}

// release is departAll, and waits. It reports whether all lanes were released before ctx ended.
func (dr *drainer) release(ctx context.Context, lanes []*lane, d departure) bool {
	select {
	case <-dr.departAll(lanes, &d):
		return dr.work.Err() == nil
	case <-ctx.Done():
		return false
	}
}

// awaitDrained waits until lanes have drained and their clean ends are stored.
func (dr *drainer) awaitDrained(ctx context.Context, lanes []*lane, d *departure) {
	b := newBackoff() // between attempts to store: a rejected write to the state topic fails at once
	for ctx.Err() == nil {
		var rest []*lane
		save := false
		for _, l := range lanes {
			gone, drained := l.finishDeparture(d)
			if !gone {
				rest = append(rest, l)
			} else if d.onReleased != nil && l.currentPhase() == phaseClosed {
				d.onReleased(l.id)
			}
			save = save || drained
		}
		if len(rest) < len(lanes) {
			b.Reset()
		}
		lanes = rest
		if len(lanes) == 0 {
			return
		}
		if save {
			dr.recorder.save(ctx, lanes, true)
			if slices.ContainsFunc(lanes, func(l *lane) bool { _, unsaved := l.finishDeparture(d); return unsaved }) {
				dr.pause(ctx, b.Next())
			}
		}
		dr.pause(ctx, drainPollEvery)
	}
}

// trackLeadersLocked starts to track the leaders of the lane's partitions, and untrackLeadersLocked stops that.
func (lk *link) trackLeadersLocked(l *lane) {
	if !l.control.tracksLeaders {
		l.control.tracksLeaders = true
		lk.srcLeaders.Want(l.srcPart())
		lk.dstLeaders.Want(l.dstPart())
	}
}

func (lk *link) untrackLeadersLocked(l *lane) {
	if l.control.tracksLeaders {
		l.control.tracksLeaders = false
		lk.srcLeaders.Drop(l.srcPart())
		lk.dstLeaders.Drop(l.dstPart())
	}
	if f := l.fetch.via; f != nil {
		l.fetch.via = nil
		lk.spawn(func(context.Context) { f.dismiss(l) }) // in another goroutine, because the fetcher's lock must be taken before a lane's
	}
}

// drain stops fetching and sending, and waits until all lanes have drained. It returns false if ctx ends the wait.
func (dr *drainer) drain(ctx context.Context) bool {
	dr.beginDrain()
	for !dr.drained() {
		if !pause.For(ctx, drainPollEvery) {
			return false
		}
	}
	return true
}

// awaitsTarget reports whether the outcome of a write to the target is still unknown. A lane that only waits to be opened, or for
// its source, has written nothing that a shutdown must wait for.
func (dr *drainer) awaitsTarget() bool {
	return dr.padding.Load() > 0 || slices.ContainsFunc(dr.all(), func(l *lane) bool {
		l.mu.Lock()
		defer l.mu.Unlock()
		return l.phase.open() && (l.phase != phaseCopying || l.awaitsResponseLocked() || l.plan.writes > 0)
	})
}

// beginDrain accepts no more lanes, and lets none send anything new.
func (dr *drainer) beginDrain() {
	dr.lanesMu.Lock()
	dr.closing.Store(true) // a lane that restarts after this is draining
	dr.lanesMu.Unlock()
	for _, l := range dr.all() {
		l.drain()
	}
}

// drained reports whether no lane is being opened and none has a request in flight.
func (dr *drainer) drained() bool {
	if dr.opening.Load() > 0 || dr.padding.Load() > 0 {
		return false
	}
	for _, l := range dr.all() {
		l.mu.Lock()
		// Waiting cannot resolve a batch in doubt, because a draining lane does not send it again.
		needsSeal := l.send.inDoubtLocked(l.landing.cursor) && len(l.send.inflight) == 0 && l.phase == phaseCopying
		busy := l.phase.open() && !l.drainedLocked() && !needsSeal
		l.mu.Unlock()
		if busy {
			return false
		}
	}
	return true
}
