package failover

import (
	"context"
	"maps"
	"slices"

	"lockstep/internal/base/finding"
	"lockstep/internal/base/waiting"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/opentxn"
	"lockstep/internal/feature/quiet"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
)

// findOpenTransactions says of each partition that has responded in ends whether it has an open transaction now.
func (s *Standby) findOpenTransactions(ctx context.Context, ends map[kafka.Part]kafka.Offset) map[kafka.Part]bool {
	parts := xslices.Filter(slices.Collect(maps.Keys(ends)), func(p kafka.Part) bool { return ends[p].Err == nil })
	if len(parts) == 0 || s.Src.IsArchive() || s.Link.Isolation == "read_uncommitted" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, sourceLimit(ctx, sourceTimeout))
	defer cancel()
	poll := quiet.List(ctx, s.Src, parts)
	open := make(map[kafka.Part]bool, len(parts))
	for p := range poll.Ends {
		_, open[p] = poll.Open[p]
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

// checkHangingTransactions warns of a transaction at which a planned failover would stop, after its producers have.
func (j *job) checkHangingTransactions(ctx context.Context) []model.Finding {
	stable := make(map[kafka.Part]int64)
	for i, part := range sourceParts(j.observed.Lanes) {
		if l := &j.observed.Lanes[i]; l.Seen.OpenTransaction && !l.Moved {
			stable[part] = l.Readable
		}
	}
	if !j.opts.Planned || j.observed.Source != nil || len(stable) == 0 {
		return nil
	}
	ctx, done := waiting.Optional(ctx, sourceLimit(ctx, listTimeout))
	defer done()
	if open := opentxn.Describe(ctx, j.Src, stable); open.Hangs {
		return []model.Finding{finding.TransactionHangs.New(open.Detail, open.Advice)}
	}
	return nil
}
