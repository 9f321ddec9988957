package service

import (
	"context"
	"sync"
	"time"

	"lockstep/api"
	"lockstep/internal/model"
	"lockstep/internal/service/apiview"
)

// An overview is reused for overviewShare times as long as it took to make, and at most for overviewAge, which is less than the
// interval of a console. So any number of consoles costs about as much as one, and a small link is always shown as it is now.
const (
	overviewShare = 200
	overviewAge   = 1800 * time.Millisecond
)

// overviews holds the latest overview. Nothing is computed unless one is requested.
type overviews struct {
	mu        sync.Mutex // guards the fields below, and running.traffic
	links     []api.LinkOverview
	at, until time.Time
}

var _ api.OverviewReader = (*nodeBackend)(nil)

// Overview implements api.OverviewReader.
func (b *nodeBackend) Overview(context.Context) ([]api.LinkOverview, time.Time, error) {
	o := &b.n.overviews
	o.mu.Lock()
	defer o.mu.Unlock()
	if now := time.Now(); !now.Before(o.until) {
		o.links = nil
		for _, r := range b.n.links.now() {
			o.links = append(o.links, r.overview())
		}
		o.at, o.until = now, now.Add(min(overviewShare*time.Since(now), overviewAge))
	}
	return o.links, o.at, nil
}

func (r *running) overview() api.LinkOverview {
	s, now := r.ownStatus(), time.Now()
	own := model.SumCopied(s.Lanes, now)
	s = r.withOthers(s)
	lanes := apiview.Lanes(s.Lanes)
	o := api.LinkOverview{Link: r.describe(s, lanes), WorstLanes: r.withActions(api.WorstLanes(lanes))}
	if l := r.link; l != nil && l.placement.Leads() { // other nodes know only their own lanes
		copied := l.placement.CopiedByOthers(now)
		copied[""] = own
		r.traffic.add(now, copied, o.RPO)
	}
	o.Traffic = r.traffic.recent(now)
	return o
}

// withActions adds the orders that stopped and paused lanes would accept now.
func (r *running) withActions(lanes []api.Lane) []api.Lane {
	if r.link == nil || r.over() || r.failedOver.Load() != nil {
		return lanes
	}
	paused, hasRules := make(map[string]bool), r.link.selection.Load().HasRules()
	for _, p := range r.link.View.Pauses() {
		paused[p.Topic] = true
	}
	accepted := func(l *api.Lane, o model.Order) bool {
		ofLanes := o.Kind != model.OrderResume && len(o.Lanes)+len(o.Topics) > 0
		return !(ofLanes && (paused[""] || paused[l.Topic]) || o.Match && hasRules)
	}
	for i := range lanes {
		lanes[i].SetActions(accepted)
	}
	return lanes
}
