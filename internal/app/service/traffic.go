package service

import (
	"math"
	"slices"
	"time"

	"lockstep/api"
	"lockstep/internal/app/service/apiview"
	"lockstep/internal/model"
	"lockstep/replicator"
)

const (
	trafficEvery   = time.Second      // the least time between two samples
	trafficPause   = 30 * time.Second // a mean over a longer time is no sample
	trafficAge     = 5 * time.Minute
	trafficSamples = 150
)

// traffic turns what the nodes have copied of a link into rates. Each node's rate comes from its own counters and their times,
// so lanes that move, and reports that arrive late, do not distort the sum.
type traffic struct {
	at      time.Time
	nodes   map[string]nodeTraffic
	samples []api.Traffic
}

type nodeTraffic struct {
	model.Copied
	records, bytes float64 // per second
	known          bool    // the rates are
}

// add takes a sample if one is due. There is none while a node's rate is not known: the sum would be too low.
func (t *traffic) add(now time.Time, copied map[string]model.Copied, lag api.RPO) {
	if now.Sub(t.at) < trafficEvery {
		return
	}
	s, known := api.Traffic{At: now.UTC(), LagRecords: lag.Records, LagSeconds: lag.Seconds}, true
	nodes := make(map[string]nodeTraffic, len(copied))
	for id, c := range copied {
		n := t.nodes[id].next(c)
		nodes[id], known = n, known && n.known
		s.RecordsPerSecond += n.records
		s.BytesPerSecond += n.bytes
	}
	t.at, t.nodes = now, nodes
	if known {
		t.samples = append(t.samples[max(0, len(t.samples)+1-trafficSamples):], rounded(s))
	}
}

func rounded(s api.Traffic) api.Traffic {
	s.RecordsPerSecond, s.BytesPerSecond = math.Round(s.RecordsPerSecond*100)/100, math.Round(s.BytesPerSecond)
	return s
}

func (n nodeTraffic) next(c model.Copied) nodeTraffic {
	elapsed := c.At.Sub(n.At)
	switch {
	case n.At.IsZero() || elapsed > trafficPause || c.Lanes < n.Lanes:
		return nodeTraffic{Copied: c}
	case elapsed <= 0:
		return n // it has not reported since
	case c.Records < n.Records || c.Bytes < n.Bytes:
		n.Records, n.Bytes = 0, 0 // it has restarted
	}
	return nodeTraffic{c, float64(c.Records-n.Records) / elapsed.Seconds(), float64(c.Bytes-n.Bytes) / elapsed.Seconds(), true}
}

// recent returns a copy of the samples that are not too old.
func (t *traffic) recent(now time.Time) []api.Traffic {
	return slices.DeleteFunc(append([]api.Traffic{}, t.samples...), func(s api.Traffic) bool { return now.Sub(s.At) > trafficAge })
}

// sample reads the lanes of all nodes into b, adds them to the link's traffic, and returns the link's figures.
func (r *running) sample(b *laneBuffers) replicator.LinkStatus {
	s, now := r.ownStatus(b.own), time.Now()
	if cap(s.Lanes) > cap(b.own) {
		b.own = s.Lanes
	}
	own := model.SumCopied(s.Lanes, now)
	s = r.withOthers(s)
	b.shown = apiview.AppendLanes(b.shown[:0], s.Lanes)
	if r.leads() {
		copied := r.link.placement.CopiedByOthers(now)
		copied[""] = own
		_, _, lag := api.Summarize(b.shown)
		r.traffic.add(now, copied, lag)
	}
	return s
}

// leads reports whether this node knows all lanes of the link. Other nodes know only their own.
func (r *running) leads() bool { return r.link != nil && r.link.placement.Leads() }
