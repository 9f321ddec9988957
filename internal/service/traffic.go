package service

import (
	"math"
	"slices"
	"time"

	"lockstep/api"
	"lockstep/internal/model"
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
	if t.at, t.nodes = now, nodes; known {
		s.RecordsPerSecond, s.BytesPerSecond = math.Round(s.RecordsPerSecond*100)/100, math.Round(s.BytesPerSecond)
		t.samples = append(t.samples[max(0, len(t.samples)+1-trafficSamples):], s)
	}
}

func (n nodeTraffic) next(c model.Copied) nodeTraffic {
	elapsed := c.At.Sub(n.At)
	switch {
	case n.At.IsZero() || elapsed > trafficPause:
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
