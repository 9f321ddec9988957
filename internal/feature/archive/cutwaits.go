package archive

import (
	"cmp"
	"context"
	"fmt"

	"lockstep/internal/feature/opentxn"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
)

// nameProducers asks the source about the producers that hold the cut back, and those that it does not cover.
func (r *round) nameProducers(ctx context.Context) {
	c := r.cut
	if open := c.openTransactions(); !c.fresh() && c.err == nil && len(open) > 0 {
		c.holder, _ = opentxn.Holder(ctx, r.source.cluster, open)
	}
	var unnamed []int64
	for _, named := range r.commit.Transactions.Uncovered {
		for _, p := range named {
			if p.TransactionalID == "" {
				unnamed = append(unnamed, p.ID)
			}
		}
	}
	ids := opentxn.TransactionalIDs(ctx, r.source.cluster, unnamed)
	for _, named := range r.commit.Transactions.Uncovered {
		for i, p := range named {
			named[i].TransactionalID = cmp.Or(p.TransactionalID, ids[p.ID])
		}
	}
}

// openTransactions returns the first offsets of those that the cut waits for.
func (c *roundCut) openTransactions() map[kafka.Part]int64 {
	cutter, open := c.tracker.cutter, make(map[kafka.Part]int64)
	awaited, undecided := cutter.Awaited(), cutter.Undecided(endsOf(c.lanes))
	for _, l := range c.lanes {
		if start, ok := undecided[l.partition()]; ok {
			open[l.part] = start
		} else if l.done() && l.err == nil && l.Next < min(awaited[l.partition()], l.high) {
			open[l.part] = l.Next
		}
	}
	return open
}

// heldBy says why the cut is older than its round.
func (c *roundCut) heldBy() (why string, remedy model.Advice) {
	if err := cmp.Or(c.err, firstError(c.lanes)); err != nil {
		return err.Error(), nil
	}
	for _, l := range c.lanes {
		if !l.done() {
			return fmt.Sprintf("%s is read only up to offset %d", l.part, l.Next), nil
		}
	}
	why = cmp.Or(c.holder.Detail, "the newest transactions are not read yet")
	if c.found == nil {
		why += "; the search started over when " + c.tracker.cutter.Cause()
	}
	return why, c.holder.Advice
}
