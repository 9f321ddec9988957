// Package replicas adds replicas to existing topics, by partition reassignment. It never moves or removes one.
package replicas

import (
	"cmp"
	"slices"

	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
)

// placer chooses the brokers for new replicas.
type placer struct {
	brokers kafka.Brokers
	load    map[int32]int // replicas by broker, those that were just placed included
}

func newPlacer(brokers kafka.Brokers, topics map[string]kafka.TopicMeta) placer {
	p := placer{brokers, make(map[int32]int)}
	for _, t := range topics {
		for _, part := range t.Parts {
			for _, id := range part.Replicas {
				p.load[id]++
			}
		}
	}
	return p
}

// extend appends brokers to a partition's replicas until there are want, or no broker is left. As Kafka does, it prefers the rack
// with the fewest of them, and within racks a broker that is up. The preferred leader stays first.
func (p placer) extend(replicas []int32, want int) []int32 {
	out := slices.Clone(replicas)
	for len(out) < want {
		inRack := make(map[string]int)
		var free kafka.Brokers
		for _, b := range p.brokers {
			if slices.Contains(out, b.ID) {
				inRack[b.Rack]++
			} else {
				free = append(free, b)
			}
		}
		if len(free) == 0 {
			break
		}
		best := slices.MinFunc(free, func(a, b kafka.Broker) int {
			return cmp.Or(inRack[a.Rack]-inRack[b.Rack], cmp.Compare(xslices.OneIf(a.Down), xslices.OneIf(b.Down)), p.load[a.ID]-p.load[b.ID])
		})
		out = append(out, best.ID)
		p.load[best.ID]++
	}
	return out
}
