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
	node *cluster.Node
	ask  func(ctx context.Context, member, link string) ([]model.LaneStatus, error)
	own  func(link string) []model.LaneStatus

	mu   sync.Mutex // guards told and unreported
	told map[string]map[string]answer
	// unreported is, by link, since when the owners of lanes have not reported on them.
	unreported map[string]map[model.Lane]time.Time
}

// answer is what a node told of a link's lanes, and when.
type answer struct {
	lanes map[model.Lane]model.LaneStatus
	at    time.Time
	total model.Copied
}

const (
	pollInterval = 500 * time.Millisecond
	pollTimeout  = 3 * time.Second
	// staleAfter is after how long without an answer a node's figures are not shown as present ones.
	staleAfter = 5 * time.Second
)

// run keeps the cache fresh until ctx ends.
func (r *laneCache) run(ctx context.Context, links func() []string) {
	r.mu.Lock()
	clear(r.unreported) // no node reports to one that does not lead
	r.mu.Unlock()
	for ctx.Err() == nil {
		began := time.Now()
		for _, link := range links() {
			r.refresh(ctx, link)
		}
		pause.For(ctx, max(pollInterval, 4*time.Since(began))) // with very many lanes, less often
	}
}

// refresh asks all other nodes, and reports whether all that live have answered.
func (r *laneCache) refresh(ctx context.Context, link string) (whole bool) {
	ctx, cancel := context.WithTimeout(ctx, pollTimeout)
	defer cancel()
	var asking sync.WaitGroup
	silent := false
	for _, s := range r.node.Status(time.Now()) {
		if s.ID == r.node.ID() || !s.Alive {
			continue
		}
		asking.Go(func() {
			lanes, err := r.ask(ctx, s.ID, link)
			r.mu.Lock()
			defer r.mu.Unlock()
			if err != nil {
				silent = true
				return
			}
			if r.told == nil {
				r.told = make(map[string]map[string]answer)
			}
			if r.told[link] == nil {
				r.told[link] = make(map[string]answer)
			}
			a := answer{lanes: make(map[model.Lane]model.LaneStatus, len(lanes)), at: time.Now()}
			a.total = model.SumCopied(lanes, a.at)
			for _, l := range lanes {
				a.lanes[l.Lane] = l
			}
			r.told[link][s.ID] = a
		})
	}
	asking.Wait()
	return !silent
}

// copying returns the lanes that any node has now, whoever is to have them, and whether all nodes were heard.
func (r *laneCache) copying(ctx context.Context, link string) (lanes []model.LaneStatus, whole bool) {
	asked := time.Now()
	whole = r.refresh(ctx, link)
	lanes = r.own(link)
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, a := range r.told[link] {
		if !a.at.Before(asked) { // the last words of a dead node would be waited for in vain
			lanes = slices.AppendSeq(lanes, maps.Values(a.lanes))
		}
	}
	return lanes, whole
}

// copied returns the totals of the nodes whose figures are not stale.
func (r *laneCache) copied(link string, now time.Time) map[string]model.Copied {
	r.mu.Lock()
	defer r.mu.Unlock()
	out := make(map[string]model.Copied)
	for id, a := range r.told[link] {
		if now.Sub(a.at) < staleAfter {
			out[id] = a.total
		}
	}
	return out
}

// lanes returns a link's lanes in order, each as its owner told. One whose owner has not told of it is waiting.
func (r *laneCache) lanes(link string, now time.Time) []model.LaneStatus {
	return r.merge(link, r.own(link), now)
}

// merge is lanes with the given statuses for the lanes of this node.
func (r *laneCache) merge(link string, here []model.LaneStatus, now time.Time) []model.LaneStatus {
	v, _ := r.node.View()
	own := make(map[model.Lane]*model.LaneStatus, len(here))
	for i := range here {
		own[here[i].Lane] = &here[i]
	}
	r.mu.Lock()
	told, before := maps.Clone(r.told[link]), r.unreported[link]
	r.mu.Unlock()
	unreported := make(map[model.Lane]time.Time)
	n := len(here)
	for _, t := range told {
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
			s, ok = told[l.Owner].lanes[id]
			ok = ok && now.Sub(told[l.Owner].at) < staleAfter
		} else if mine := own[id]; mine != nil {
			s, ok = *mine, true
		}
		if !ok || s.State == model.StateClosed {
			s = unheard(id, t, l)
			s.Since = cmp.Or(before[id], now)
			unreported[id] = s.Since
		}
		s.Node, s.Moved = l.Owner, string(l.Why)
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

// unheard is a lane whose owner has not told of it.
func unheard(id model.Lane, t *cluster.Topic, l cluster.Lane) model.LaneStatus {
	s := model.LaneStatus{Lane: id, DstTopic: t.Identity.DstTopic, State: model.StateWaiting, SrcStart: -1, SrcStable: -1, SrcEnd: -1, Readable: -1, DstEnd: -1}
	if l.Owner == "" {
		s.Detail = "no node is assigned to the lane yet"
	} else {
		s.Detail = fmt.Sprintf("the lane is assigned to node %s, which has not reported on it", l.Owner)
	}
	return s
}
