package checkpoint

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/internal/kafka"
)

// ResolveUnstable fills in the last committed offsets where an open transaction is about to change them. It is for a step that
// reads the groups only once: an exactly-once application often has such a transaction.
func (p Picture) ResolveUnstable(ctx context.Context, c *kafka.Cluster) error {
	var names []string
	for name, g := range p.Groups {
		for _, cause := range g.Unstable {
			if errors.Is(cause, kerr.UnstableOffsetCommit) {
				names = append(names, name)
				break
			}
		}
	}
	return kafka.EachLastOffset(ctx, c, names, func(name string, part kafka.Part, offset int64, metadata string) {
		g, k := p.Groups[name], Key{Topic: part.Topic, Partition: part.Partition}
		if g.Unstable[k] == nil || offset < 0 {
			return
		}
		if g.Offsets == nil {
			g.Offsets = make(map[Key]Committed)
		}
		g.Offsets[k] = Committed{Offset: offset, LeaderEpoch: -1, Metadata: metadata}
		delete(g.Unstable, k)
		p.Groups[name] = g
	})
}
