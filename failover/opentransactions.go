package failover

import (
	"context"
	"maps"
	"slices"

	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
)

// findOpenTransactions says of each partition that has responded in ends whether it has an open transaction now. The high watermarks
// are listed first, so that a plain write in between is not taken for one.
func (s *Standby) findOpenTransactions(ctx context.Context, ends map[kafka.Part]kafka.Offset) map[kafka.Part]bool {
	parts := xslices.Filter(slices.Collect(maps.Keys(ends)), func(p kafka.Part) bool { return ends[p].Err == nil })
	if len(parts) == 0 || s.Src.IsArchive() || s.Link.Isolation == "read_uncommitted" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, sourceTimeout)
	defer cancel()
	highWatermarks := s.Src.ListOffsets(ctx, parts, kafka.AtEnd, false)
	open := make(map[kafka.Part]bool, len(parts))
	for p, stable := range s.Src.ListOffsets(ctx, parts, kafka.AtEnd, true) {
		if stable.Err == nil && highWatermarks[p].Err == nil {
			open[p] = stable.Offset < highWatermarks[p].Offset
		}
	}
	return open
}

// markOpenTransactions corrects the nodes' last reports by the result of findOpenTransactions.
func (p *Picture) markOpenTransactions(found map[kafka.Part]bool) {
	for i, part := range sourceParts(p.Lanes) {
		if open, listed := found[part]; listed {
			p.Lanes[i].Seen.OpenTransaction = open
		}
	}
}
