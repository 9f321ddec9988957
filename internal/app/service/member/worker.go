package member

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"sync"
	"time"

	"lockstep/cluster"
	"lockstep/internal/base/pause"
	"lockstep/internal/model"
	"lockstep/replicator"
	"lockstep/replicator/batch"
)

// worker has a link's manager copy the lanes that are assigned to this node. It acts on the current view alone, so it may skip views.
//
// In a planned move, the next owner's worker prepares the lane and reports it as ready. The leader then sets Release, and the
// owner's worker stops the lane and reports it as released.
type worker struct {
	member  *Member
	node    *cluster.Node
	link    string
	target  string // the target's cluster id
	manager *replicator.Manager

	assigned        map[model.Lane]laneSpec      // as last passed to the manager
	releasing       map[cluster.LaneEpoch]bool   // lanes whose stop for a planned move has begun; true if the mirror was lost by then
	expected        map[cluster.LaneEpoch]func() // incoming lanes, each with the function that ends its preparation
	ready, released []cluster.LaneEpoch          // as last reported to the leader
	sampledBytes    map[model.Lane]int64         // each lane's copied bytes at sampledAt
	sampledAt       time.Time

	mu       sync.Mutex                 // guards the two fields below
	departed map[cluster.LaneEpoch]bool // lanes that the manager has stopped after release
	prepared map[cluster.LaneEpoch]bool // incoming lanes that can start here at once
	wake     chan struct{}              // signals an addition to departed or prepared
}

// laneSpec is the part of a lane's assignment whose changes are passed to the manager.
type laneSpec struct {
	identity model.Identity
	limits   string
	epoch    uint64
	born     bool
	gone     string
}

// specOf returns a lane's spec. That of a gone lane omits the topic's identity and limits, which change when the topic's other
// lanes return: a second Manager.Gone would cancel an operator's pending command for the lane.
func specOf(t *cluster.Topic, l cluster.Lane) laneSpec {
	if l.Gone != "" {
		return laneSpec{epoch: l.Epoch, gone: l.Gone}
	}
	return laneSpec{identity: t.Identity, limits: string(t.Limits), epoch: l.Epoch, born: l.Born}
}

// duty is what this node must do for a lane now.
type duty int

// The duties after dutyCopy are those of a planned move, in the order in which they arise.
const (
	dutyNone duty = iota
	dutyCopy
	dutyPrepare        // the next owner prepares the lane, then reports it as ready
	dutyStayPrepared   // the next owner waits for the owner to stop
	dutyStop           // the owner begins a clean stop
	dutyReportReleased // the owner has stopped, so the leader may reassign the lane
)

// decideDuty returns the duty of the node self. stopBegan and stopped describe its stop of the lane in the current epoch.
func decideDuty(l cluster.Lane, self string, stopBegan, stopped bool) duty {
	owns := l.Owner == self
	switch {
	case owns && !l.Release:
		return dutyCopy
	case owns && stopped:
		return dutyReportReleased
	case owns && !stopBegan:
		return dutyStop
	case owns, l.Next != self:
		return dutyNone
	case l.Release:
		return dutyStayPrepared
	}
	return dutyPrepare
}

// laneUpdate selects the method of the manager that a lane of this node is passed to.
type laneUpdate int

const (
	updateNone laneUpdate = iota
	updateOffer
	updateGone
	updateDeletedEarlier
)

// decideUpdate compares a lane's spec with the last one passed to the manager; had is false if there was none. Nothing is
// passed while this node lacks the link's active configuration.
func decideUpdate(spec, last laneSpec, had, configActive bool) laneUpdate {
	switch {
	case spec == last || !configActive:
		return updateNone
	case !had && spec.gone == string(model.ReasonSourceDeleted):
		return updateDeletedEarlier
	case spec.gone != "":
		return updateGone
	}
	return updateOffer
}

const rateEvery = 5 * time.Second

func newWorker(member *Member, link, target string, m *replicator.Manager) *worker {
	return &worker{member: member, node: member.node, link: link, target: target, manager: m, assigned: make(map[model.Lane]laneSpec), releasing: make(map[cluster.LaneEpoch]bool),
		expected: make(map[cluster.LaneEpoch]func()), sampledBytes: make(map[model.Lane]int64), departed: make(map[cluster.LaneEpoch]bool),
		prepared: make(map[cluster.LaneEpoch]bool), wake: make(chan struct{}, 1)}
}

// run reconciles after each change until ctx ends, and leaves stopping the lanes to the manager. It sends no request to a
// broker, since a hanging one would delay every move.
func (w *worker) run(ctx context.Context) {
	rate := time.NewTicker(rateEvery)
	defer rate.Stop()
	defer w.node.Report(func(r *cluster.Report) { r.Forget(w.link) })
	for ctx.Err() == nil {
		v, changed := w.node.View()
		w.reconcile(v)
		select {
		case <-changed:
		case <-w.wake:
		case <-rate.C:
			w.reportRates(time.Now())
		case <-ctx.Done():
		}
	}
}

// reconcile passes new and changed lanes to the manager, stops those that this node must give up, and reports ready and
// released lanes to the leader.
func (w *worker) reconcile(v *cluster.View) {
	self := w.node.ID()
	configActive := hasActiveLinkConfig(v, *w.member.digest.Load(), w.link)
	owned := make(map[model.Lane]bool)
	var offers []replicator.Assignment
	var toRelease, deletedEarlier []model.Lane
	var ready, released []cluster.LaneEpoch
	incoming := make(map[cluster.LaneEpoch]bool)
	gone := make(map[model.Reason][]model.Lane)
	total := 0
	w.eachLane(v, func(id model.Lane, t *cluster.Topic, l cluster.Lane) {
		if l.Owner != "" {
			total++
		}
		ref := cluster.LaneEpoch{Lane: id, Epoch: l.Epoch}
		if l.Owner == self {
			owned[id] = true
		}
		// A lane cannot drain into a deleted mirror, so its stop begins again then.
		mirrorLost := l.Gone == string(model.ReasonTargetLost)
		knewLost, stopBegan := w.releasing[ref]
		switch decideDuty(l, self, stopBegan && (knewLost || !mirrorLost), w.hasDeparted(ref)) {
		case dutyNone:
		case dutyStop:
			if mirrorLost && w.assigned[id].gone != l.Gone {
				gone[model.ReasonTargetLost] = append(gone[model.ReasonTargetLost], id)
			}
			w.releasing[ref] = mirrorLost
			toRelease = append(toRelease, id)
			delete(w.assigned, id)
		case dutyReportReleased:
			released = append(released, ref)
		case dutyCopy:
			spec := specOf(t, l)
			was, had := w.assigned[id]
			switch decideUpdate(spec, was, had, configActive) {
			case updateNone:
				return
			case updateDeletedEarlier:
				deletedEarlier = append(deletedEarlier, id)
			case updateGone:
				gone[model.Reason(l.Gone)] = append(gone[model.Reason(l.Gone)], id)
			case updateOffer:
				offers = append(offers, replicator.Assignment{Lane: id, Identity: t.Identity, Limits: decodeLimits(t.Limits), Born: l.Born, Epoch: l.Epoch})
			}
			w.assigned[id] = spec
		case dutyPrepare:
			incoming[ref] = true
			if w.expect(ref, t.Identity) {
				ready = append(ready, ref)
			}
		case dutyStayPrepared:
			incoming[ref] = true
			w.expect(ref, t.Identity)
		}
	})
	for id := range w.assigned {
		if !owned[id] {
			delete(w.assigned, id)
			toRelease = append(toRelease, id)
		}
	}
	w.pruneReleases(v)
	w.manager.Share(len(owned), total)
	if len(offers) > 0 {
		w.manager.Offer(offers)
	}
	for why, lanes := range gone {
		w.manager.Gone(lanes, why)
	}
	w.manager.DeletedEarlier(deletedEarlier)
	w.release(v, toRelease)
	w.expectOnly(incoming)
	if !slices.Equal(ready, w.ready) || !slices.Equal(released, w.released) {
		w.ready, w.released = ready, released
		w.node.Report(func(r *cluster.Report) { r.Set(w.link, ready, released) })
	}
}

// eachLane calls fn with the link's lanes. It skips those of an earlier target cluster until the leader has offered them again.
func (w *worker) eachLane(v *cluster.View, fn func(model.Lane, *cluster.Topic, cluster.Lane)) {
	v.Each(func(id model.Lane, t *cluster.Topic, l cluster.Lane) {
		if id.Link == w.link && !t.Outdated(w.target) {
			fn(id, t, l)
		}
	})
}

// release starts a clean stop of lanes. Each is added to departed when it has stopped.
func (w *worker) release(v *cluster.View, lanes []model.Lane) {
	if len(lanes) == 0 {
		return
	}
	epochs := make(map[model.Lane]uint64, len(lanes))
	for _, id := range lanes {
		if l, ok := v.Lane(id); ok {
			epochs[id] = l.Epoch
		}
	}
	w.manager.Depart(lanes, func(id model.Lane) { w.markAndWake(w.departed, cluster.LaneEpoch{Lane: id, Epoch: epochs[id]}) })
}

// markAndWake adds a lane to departed or prepared, and wakes run. The manager's callbacks use it.
func (w *worker) markAndWake(set map[cluster.LaneEpoch]bool, ref cluster.LaneEpoch) {
	w.mu.Lock()
	set[ref] = true
	w.mu.Unlock()
	pause.Wake(w.wake)
}

func (w *worker) hasDeparted(ref cluster.LaneEpoch) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.departed[ref]
}

// expect has the manager prepare for an incoming lane, and reports whether the preparation is complete.
func (w *worker) expect(ref cluster.LaneEpoch, ident model.Identity) (ready bool) {
	if w.expected[ref] == nil {
		w.expected[ref] = w.manager.Expect(ref.Lane, ident, func() { w.markAndWake(w.prepared, ref) })
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.prepared[ref]
}

// expectOnly ends the preparation of lanes that are no longer incoming, because they arrived or their move was cancelled.
func (w *worker) expectOnly(incoming map[cluster.LaneEpoch]bool) {
	for ref, end := range w.expected {
		if !incoming[ref] {
			end()
			delete(w.expected, ref)
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	maps.DeleteFunc(w.prepared, func(ref cluster.LaneEpoch, _ bool) bool { return !incoming[ref] })
}

// pruneReleases removes from departed and releasing the assignments that this node no longer has.
func (w *worker) pruneReleases(v *cluster.View) {
	over := func(ref cluster.LaneEpoch, _ bool) bool {
		l, ok := v.Lane(ref.Lane)
		return !ok || l.Epoch != ref.Epoch || l.Owner != w.node.ID()
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	maps.DeleteFunc(w.departed, over)
	maps.DeleteFunc(w.releasing, over)
}

// reportRates reports each lane's throughput since the last call to the leader.
func (w *worker) reportRates(now time.Time) {
	elapsed := now.Sub(w.sampledAt).Seconds()
	w.sampledAt = now
	var rates []cluster.Rate
	for _, s := range w.manager.Status().Lanes {
		was, known := w.sampledBytes[s.Lane]
		w.sampledBytes[s.Lane] = s.Bytes
		if _, mine := w.assigned[s.Lane]; mine && known && s.Bytes > was {
			rates = append(rates, cluster.Rate{Lane: s.Lane, BytesPerSecond: float64(s.Bytes-was) / elapsed})
		}
	}
	w.node.Report(func(r *cluster.Report) {
		r.Rates = slices.DeleteFunc(slices.Clone(r.Rates), func(x cluster.Rate) bool { return x.Link == w.link })
		r.Rates = append(r.Rates, rates...)
	})
}

// decodeLimits decodes a mirror's limits, as Placement.Offer has encoded them.
func decodeLimits(b json.RawMessage) (l batch.Limits) {
	if json.Unmarshal(b, &l) != nil {
		return batch.Limits{} // another version's format; the limits are read again if the target rejects a batch
	}
	return l
}
