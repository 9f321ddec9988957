package failover

import (
	"context"
	"time"

	"lockstep/checkpoint"
	"lockstep/config"
	"lockstep/internal/base/waiting"
	"lockstep/internal/feature/reads"
)

// observeReads returns the partitions that groups read without a committed offset: the stored ones, brought up to date as far
// as the clusters respond. listed is nil if the source's groups were not read.
func (s *Standby) observeReads(ctx context.Context, link config.Link, listed *checkpoint.Picture) map[string]reads.Group {
	var tracker reads.Tracker
	groups := s.Inventory.Reads().All()
	if listed != nil && !s.Src.IsArchive() {
		describing, done := waiting.Optional(ctx, sourceTimeout)
		groups = tracker.ReadSource(describing, s.Src, link, groups, *listed, time.Now())
		done()
	}
	return tracker.ReadTarget(link, groups, time.Now(), func(names []string) checkpoint.Picture {
		reading, done := waiting.Optional(ctx, listTimeout)
		defer done()
		return checkpoint.Reread(reading, s.Dst, names)
	})
}
