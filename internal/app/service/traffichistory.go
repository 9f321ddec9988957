package service

import (
	"cmp"
	"context"
	"time"

	"lockstep/api"
	"lockstep/internal/base/pause"
)

const (
	historyEvery = 10 * time.Second // between the samples that are taken without a request; less than trafficPause
	historyAge   = 24 * time.Hour
)

// trafficHistory reduces a link's samples to one entry for each api.TrafficInterval.
type trafficHistory struct {
	entries []api.Traffic
	last    time.Time     // of the newest sample
	covered time.Duration // by the samples of the newest entry
}

// add takes a sample unless it has it already. Its rates are weighted by the time since the previous one, because an open
// console makes samples more frequent.
func (h *trafficHistory) add(s api.Traffic) {
	if !s.At.After(h.last) {
		return
	}
	if start := s.At.Truncate(api.TrafficInterval); start.After(h.last) {
		h.entries, h.covered = append(h.entries, api.Traffic{At: start}), 0
	}
	elapsed := min(s.At.Sub(h.last), historyEvery)
	h.last, h.covered = s.At, h.covered+elapsed
	e, weight := &h.entries[len(h.entries)-1], elapsed.Seconds()/h.covered.Seconds()
	e.RecordsPerSecond += (s.RecordsPerSecond - e.RecordsPerSecond) * weight
	e.BytesPerSecond += (s.BytesPerSecond - e.BytesPerSecond) * weight
	e.LagRecords, e.LagSeconds = higher(e.LagRecords, s.LagRecords), higher(e.LagSeconds, s.LagSeconds)
}

// higher returns the higher of two values, of which nil is unknown.
func higher[T cmp.Ordered](a, b *T) *T {
	if a == nil || b != nil && *b > *a {
		return b
	}
	return a
}

func (h *trafficHistory) expire(now time.Time) {
	for len(h.entries) > 0 && now.Sub(h.entries[0].At) > historyAge {
		h.entries = h.entries[1:]
	}
}

// recordTraffic samples every link until ctx ends.
func (n *Node) recordTraffic(ctx context.Context) {
	for wait := time.Duration(0); pause.For(ctx, wait); wait = historyEvery {
		n.overviews.record(n.links.now())
	}
}

// record takes a sample of each link, and adds it to the link's history together with those that requests have taken.
func (o *overviews) record(links []*running) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.histories == nil {
		o.histories = make(map[string]*trafficHistory)
	}
	for _, r := range links {
		if r.leads() {
			r.sample(o.laneBuffers())
		}
		h := cmp.Or(o.histories[r.cfg.Name], new(trafficHistory))
		o.histories[r.cfg.Name] = h
		for _, s := range r.traffic.samples {
			h.add(s)
		}
	}
	for name, h := range o.histories {
		if h.expire(time.Now()); len(h.entries) == 0 {
			delete(o.histories, name)
		}
	}
}

var _ api.TrafficReader = (*nodeBackend)(nil)

// Traffic implements api.TrafficReader.
func (b *nodeBackend) Traffic(_ context.Context, link string) (entries []api.Traffic, err error) {
	if _, err := b.running(link); err != nil {
		return nil, err
	}
	o := &b.n.overviews
	o.mu.Lock()
	defer o.mu.Unlock()
	if h := o.histories[link]; h != nil {
		for _, e := range h.entries {
			entries = append(entries, rounded(e))
		}
	}
	return entries, nil
}
