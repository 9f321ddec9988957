package member

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"lockstep/cluster"
	"lockstep/internal/base/pause"
	"lockstep/internal/model"
)

// laneCache holds the status of the lanes of the other nodes, which the leader polls.
type laneCache struct {
	node     *cluster.Node
	fetch    func(ctx context.Context, member, link string) ([]model.LaneStatus, error)
	ownLanes func(link string) []model.LaneStatus

	mu     sync.Mutex // guards polled, which is keyed by link and then node, and unreported
	polled map[string]map[string]polledLanes
	// unreported holds, by link, the time since which each lane has had no status from its owner.
	unreported map[string]map[model.Lane]time.Time
}

// polledLanes is one node's latest response about a link's lanes.
type polledLanes struct {
	lanes map[model.Lane]model.LaneStatus
	at    time.Time
	total model.Copied
}

func (p polledLanes) isFresh(now time.Time) bool { return now.Sub(p.at) < staleAfter }

const (
	pollInterval = 500 * time.Millisecond
	pollTimeout  = 3 * time.Second
	// staleAfter is the age from which a node's response is no longer shown.
	staleAfter = 5 * time.Second
)

// run keeps the cache fresh until ctx ends.
func (r *laneCache) run(ctx context.Context, links func() []string) {
	r.mu.Lock()
	clear(r.unreported) // this node did not poll while it was a follower
	r.mu.Unlock()
	for ctx.Err() == nil {
		began := time.Now()
		for _, link := range links() {
			r.refresh(ctx, link)
		}
		pause.For(ctx, max(pollInterval, 4*time.Since(began))) // with very many lanes, less often
	}
}

// refresh polls the other live nodes, and reports whether all of them responded.
func (r *laneCache) refresh(ctx context.Context, link string) (complete bool) {
	ctx, cancel := context.WithTimeout(ctx, pollTimeout)
	defer cancel()
	var wg sync.WaitGroup
	failed := false
	for _, s := range r.node.Status(time.Now()) {
		if s.ID == r.node.ID() || !s.Alive {
			continue
		}
		wg.Go(func() {
			lanes, err := r.fetch(ctx, s.ID, link)
			r.mu.Lock()
			defer r.mu.Unlock()
			if err != nil {
				failed = true
				return
			}
			if r.polled == nil {
				r.polled = make(map[string]map[string]polledLanes)
			}
			if r.polled[link] == nil {
				r.polled[link] = make(map[string]polledLanes)
			}
			a := polledLanes{lanes: make(map[model.Lane]model.LaneStatus, len(lanes)), at: time.Now()}
			a.total = model.SumCopied(lanes, a.at)
			for _, l := range lanes {
				a.lanes[l.Lane] = l
			}
			r.polled[link][s.ID] = a
		})
	}
	wg.Wait()
	return !failed
}

// pollAll polls now, and returns the lanes that each node has, whether or not they are assigned to it. complete reports
// whether all live nodes responded.
func (r *laneCache) pollAll(ctx context.Context, link string) (lanes []model.LaneStatus, complete bool) {
	started := time.Now()
	complete = r.refresh(ctx, link)
	lanes = r.ownLanes(link)
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, a := range r.polled[link] {
		if !a.at.Before(started) { // a dead node's last response would show its lanes as running for ever
			lanes = slices.AppendSeq(lanes, maps.Values(a.lanes))
		}
	}
	return lanes, complete
}

// copied returns the totals of the nodes whose response is not stale.
func (r *laneCache) copied(link string, now time.Time) map[string]model.Copied {
	r.mu.Lock()
	defer r.mu.Unlock()
	out := make(map[string]model.Copied)
	for id, a := range r.polled[link] {
		if a.isFresh(now) {
			out[id] = a.total
		}
	}
	return out
}

// lanes returns the statuses of a link's lanes in order, each from its owner. A lane without a current status is shown as waiting.
func (r *laneCache) lanes(link string, now time.Time) []model.LaneStatus {
	return r.merge(link, r.ownLanes(link), now)
}

// merge is lanes with the given statuses for the lanes of this node.
func (r *laneCache) merge(link string, local []model.LaneStatus, now time.Time) []model.LaneStatus {
	v, _ := r.node.View()
	own := make(map[model.Lane]*model.LaneStatus, len(local))
	for i := range local {
		own[local[i].Lane] = &local[i]
	}
	r.mu.Lock()
	polled := maps.Clone(r.polled[link])
	unreportedSince := r.unreported[link]
	r.mu.Unlock()
	unreported := make(map[model.Lane]time.Time)
	n := len(local)
	for _, t := range polled {
		n += len(t.lanes)
	}
	out := slices.Grow([]model.LaneStatus(nil), n)
	v.Each(func(id model.Lane, t *cluster.Topic, l cluster.Lane) {
		if id.Link != link || !l.Offered {
			return
		}
		var s model.LaneStatus
		ok := false
		if l.Owner != r.node.ID() {
			s, ok = polled[l.Owner].lanes[id]
			ok = ok && polled[l.Owner].isFresh(now)
		} else if mine := own[id]; mine != nil {
			s, ok = *mine, true
		}
		if !ok || s.State == model.StateClosed {
			s = unreportedStatus(id, t, l)
			s.Since = cmp.Or(unreportedSince[id], now)
			unreported[id] = s.Since
		}
		s.Node = l.Owner
		s.Moved = string(l.Why)
		out = append(out, s)
	})
	r.mu.Lock()
	if r.unreported == nil {
		r.unreported = make(map[string]map[model.Lane]time.Time)
	}
	r.unreported[link] = unreported
	r.mu.Unlock()
	slices.SortFunc(out, func(a, b model.LaneStatus) int { return a.Lane.Compare(b.Lane) })
	return out
}

// unreportedStatus is the placeholder for a lane without a current status from its owner. Its offsets are -1, for unknown.
func unreportedStatus(id model.Lane, t *cluster.Topic, l cluster.Lane) model.LaneStatus {
	s := model.LaneStatus{Lane: id, DstTopic: t.Identity.DstTopic, State: model.StateWaiting, SrcStart: -1, SrcStable: -1, SrcEnd: -1, Readable: -1, DstEnd: -1}
	s.Remedy, s.Advice = model.CmdMembers.With().In("start the nodes that are down, and undrain one. If a live node has logged that the link stopped, fix that and send it SIGHUP. See ", "").Fields()
	if l.Owner == "" {
		s.Detail = "no node is assigned to the lane yet"
	} else {
		s.Detail = fmt.Sprintf("the lane is assigned to node %s, which has not reported on it", l.Owner)
	}
	return s
}
