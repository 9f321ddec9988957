package member

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"sync"
	"time"

	"lockstep/cluster"
	"lockstep/internal/model"
	"lockstep/replicator"
	"lockstep/replicator/batch"
)

// worker has a link's manager copy the lanes that the cluster gave to this node. It goes by what the view says now, however
// that came about.
type worker struct {
	member *Member
	node   *cluster.Node
	link   string
	target string // cluster id
	m      *replicator.Manager

	given           map[model.Lane]told // what the manager was told last
	letting         map[cluster.LaneEpoch]bool
	expected        map[cluster.LaneEpoch]func() // lanes that are to come, and how the manager is told that they need no more care
	ready, released []cluster.LaneEpoch          // as the leader was told
	rates           map[model.Lane]int64         // bytes that lanes had copied when rates were taken last
	ratedAt         time.Time

	mu    sync.Mutex                 // guards the two fields below
	gone  map[cluster.LaneEpoch]bool // lanes that were let go, and have left
	known map[cluster.LaneEpoch]bool // lanes that are to come, and can go on here at once
	news  chan struct{}              // holds an element when one of them is new
}

// told is what the manager knows of a lane.
type told struct {
	identity model.Identity
	limits   string
	epoch    uint64
	born     bool
	gone     string
}

// toldOf is what the manager is to know. Of a lane that is gone it is nothing but that: to hear it again, when others of its topic
// are back, would call off the order for which it waits.
func toldOf(t *cluster.Topic, l cluster.Lane) told {
	if l.Gone != "" {
		return told{epoch: l.Epoch, gone: l.Gone}
	}
	return told{identity: t.Identity, limits: string(t.Limits), epoch: l.Epoch, born: l.Born}
}

const rateEvery = 5 * time.Second

func newWorker(member *Member, link, target string, m *replicator.Manager) *worker {
	return &worker{member: member, node: member.node, link: link, target: target, m: m, given: make(map[model.Lane]told), letting: make(map[cluster.LaneEpoch]bool),
		expected: make(map[cluster.LaneEpoch]func()), rates: make(map[model.Lane]int64), gone: make(map[cluster.LaneEpoch]bool),
		known: make(map[cluster.LaneEpoch]bool), news: make(chan struct{}, 1)}
}

// run works until ctx ends. It asks no broker: one that hangs would hold up every lane that moves. Its lanes end with the manager.
func (w *worker) run(ctx context.Context) {
	rate := time.NewTicker(rateEvery)
	defer rate.Stop()
	defer w.node.Report(func(r *cluster.Report) { r.Forget(w.link) })
	for ctx.Err() == nil {
		v, changed := w.node.View()
		w.align(v)
		select {
		case <-changed:
		case <-w.news:
		case <-rate.C:
			w.rate(time.Now())
		case <-ctx.Done():
		}
	}
}

// align gives the manager what is new, takes away what went to others, and tells the leader what it waits for.
func (w *worker) align(v *cluster.View) {
	self, applies := w.node.ID(), w.member.applies(v, w.link)
	mine := make(map[model.Lane]bool)
	var offers []replicator.Assignment
	var leave, deletedEarlier []model.Lane
	var ready, released []cluster.LaneEpoch
	next := make(map[cluster.LaneEpoch]bool)
	gone := make(map[model.Reason][]model.Lane)
	all := 0
	w.each(v, func(id model.Lane, t *cluster.Topic, l cluster.Lane) {
		if l.Owner != "" {
			all++
		}
		ref := cluster.LaneEpoch{Lane: id, Epoch: l.Epoch}
		switch {
		case l.Owner == self && l.Release:
			mine[id] = true
			if w.hasLeft(ref) {
				released = append(released, ref)
			} else if !w.letting[ref] {
				w.letting[ref] = true
				leave = append(leave, id)
				delete(w.given, id)
			}
		case l.Owner == self:
			mine[id] = true
			now := toldOf(t, l)
			was, had := w.given[id]
			if was == now || !applies {
				break
			}
			w.given[id] = now
			if !had && l.Gone == string(model.ReasonSourceDeleted) {
				deletedEarlier = append(deletedEarlier, id)
				break
			}
			if l.Gone != "" {
				gone[model.Reason(l.Gone)] = append(gone[model.Reason(l.Gone)], id)
				break
			}
			offers = append(offers, replicator.Assignment{Lane: id, Identity: t.Identity, Limits: limitsOf(t.Limits), Born: l.Born, Epoch: l.Epoch})
		case l.Next == self:
			next[ref] = true
			if w.expect(ref, t.Identity) && !l.Release {
				ready = append(ready, ref)
			}
		}
	})
	for id := range w.given {
		if !mine[id] {
			delete(w.given, id)
			leave = append(leave, id)
		}
	}
	w.forget(v)
	w.m.Share(len(mine), all)
	if len(offers) > 0 {
		w.m.Offer(offers)
	}
	for why, lanes := range gone {
		w.m.Gone(lanes, why)
	}
	w.m.DeletedEarlier(deletedEarlier)
	w.letGo(v, leave)
	w.expectOnly(next)
	if !slices.Equal(ready, w.ready) || !slices.Equal(released, w.released) {
		w.ready, w.released = ready, released
		w.node.Report(func(r *cluster.Report) { r.Set(w.link, ready, released) })
	}
}

// each calls fn with the link's lanes. Those of an earlier target wait until the leader has offered them anew.
func (w *worker) each(v *cluster.View, fn func(model.Lane, *cluster.Topic, cluster.Lane)) {
	v.Each(func(id model.Lane, t *cluster.Topic, l cluster.Lane) {
		if id.Link == w.link && !t.Outdated(w.target) {
			fn(id, t, l)
		}
	})
}

// letGo ends lanes cleanly. Those that the leader waits for are told to it, each as it has left.
func (w *worker) letGo(v *cluster.View, lanes []model.Lane) {
	if len(lanes) == 0 {
		return
	}
	epochs := make(map[model.Lane]uint64, len(lanes))
	for _, id := range lanes {
		if l, ok := v.Lane(id); ok {
			epochs[id] = l.Epoch
		}
	}
	w.m.Depart(lanes, func(id model.Lane) { w.note(w.gone, cluster.LaneEpoch{Lane: id, Epoch: epochs[id]}) })
}

// note adds a lane to what the manager has told, and has it looked at.
func (w *worker) note(set map[cluster.LaneEpoch]bool, ref cluster.LaneEpoch) {
	w.mu.Lock()
	set[ref] = true
	w.mu.Unlock()
	select {
	case w.news <- struct{}{}:
	default:
	}
}

func (w *worker) hasLeft(ref cluster.LaneEpoch) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.gone[ref]
}

// expect has the manager prepare for a lane that is to come, and reports whether it is ready for it.
func (w *worker) expect(ref cluster.LaneEpoch, ident model.Identity) (ready bool) {
	if w.expected[ref] == nil {
		w.expected[ref] = w.m.Expect(ref.Lane, ident, func() { w.note(w.known, ref) })
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.known[ref]
}

// expectOnly ends what was prepared for lanes that have come, or went elsewhere.
func (w *worker) expectOnly(next map[cluster.LaneEpoch]bool) {
	for ref, end := range w.expected {
		if !next[ref] {
			end()
			delete(w.expected, ref)
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	maps.DeleteFunc(w.known, func(ref cluster.LaneEpoch, _ bool) bool { return !next[ref] })
}

// forget drops what was said of epochs that are over.
func (w *worker) forget(v *cluster.View) {
	over := func(ref cluster.LaneEpoch, _ bool) bool {
		l, ok := v.Lane(ref.Lane)
		return !ok || l.Epoch != ref.Epoch || l.Owner != w.node.ID()
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	maps.DeleteFunc(w.gone, over)
	maps.DeleteFunc(w.letting, over)
}

// rate tells the leader what the lanes moved lately.
func (w *worker) rate(now time.Time) {
	passed := now.Sub(w.ratedAt).Seconds()
	first := w.ratedAt.IsZero()
	w.ratedAt = now
	var rates []cluster.Rate
	for _, s := range w.m.Status().Lanes {
		was, known := w.rates[s.Lane]
		w.rates[s.Lane] = s.Bytes
		if _, mine := w.given[s.Lane]; mine && known && !first && s.Bytes > was {
			rates = append(rates, cluster.Rate{Lane: s.Lane, BytesPerSecond: float64(s.Bytes-was) / passed})
		}
	}
	w.node.Report(func(r *cluster.Report) {
		r.Rates = slices.DeleteFunc(slices.Clone(r.Rates), func(x cluster.Rate) bool { return x.Link == w.link })
		r.Rates = append(r.Rates, rates...)
	})
}

// limitsOf reads what the leader told of a target topic.
func limitsOf(b json.RawMessage) (l batch.Limits) {
	if json.Unmarshal(b, &l) != nil {
		return batch.Limits{} // another version wrote it: a batch that is refused has the limits read again
	}
	return l
}
