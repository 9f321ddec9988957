package api

import (
	"cmp"
	"slices"

	"lockstep/internal/model"
)

// Bottleneck is the limit that a lane meets while it is behind. It is not an error and changes no state.
type Bottleneck struct {
	Limit  string `json:"limit"`  // quota, link_limit, cpu, socket_buffers, network, buffer, target, source or cut
	Detail string `json:"detail"` // what was measured
	Remedy string `json:"remedy"`
}

// LinkBottleneck counts the lanes of a link that meet one limit. Topic and Partition name the one that is furthest behind;
// the detail and the remedy are that lane's.
type LinkBottleneck struct {
	Bottleneck
	Lanes     int    `json:"lanes"`
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
}

// newBottleneck returns nil for a lane that meets no limit.
func newBottleneck(b model.Bottleneck) *Bottleneck {
	if b.Limit == "" {
		return nil
	}
	return &Bottleneck{Limit: string(b.Limit), Detail: b.Detail, Remedy: b.Remedy}
}

// Bottlenecks returns one entry for each limit that the lanes meet, the one with the most lanes first.
func Bottlenecks(lanes []model.LaneStatus) []LinkBottleneck {
	counts := make(map[model.Limit]int)
	worst := make(map[model.Limit]*model.LaneStatus)
	for i := range lanes {
		l := &lanes[i]
		limit := l.Bottleneck.Limit
		if limit == "" {
			continue
		}
		counts[limit]++
		if w := worst[limit]; w == nil || cmp.Or(cmp.Compare(l.LagSeconds, w.LagSeconds), cmp.Compare(l.LagRecords(), w.LagRecords())) > 0 {
			worst[limit] = l
		}
	}
	var out []LinkBottleneck
	for limit, l := range worst {
		out = append(out, LinkBottleneck{Bottleneck: *newBottleneck(l.Bottleneck), Lanes: counts[limit], Topic: l.Topic, Partition: l.Partition})
	}
	slices.SortFunc(out, func(a, b LinkBottleneck) int {
		return cmp.Or(cmp.Compare(b.Lanes, a.Lanes), cmp.Compare(a.Limit, b.Limit))
	})
	return out
}
