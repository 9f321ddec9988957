package failback

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/atrisk"
	"lockstep/internal/logscan"
	"lockstep/internal/model"
)

// maxPartial bounds the transactions that a plan lists and a run stores.
const maxPartial = 10_000

// partialTransactions names the transactions that have records both among those at risk and in the tail. It returns nil for a
// link without transactions, and after planned failovers.
func (j *job) partialTransactions(ctx context.Context) *model.Transactions {
	ranges, unplanned, doubt := j.recordsAtRisk()
	if !unplanned || j.observed.failoverID == "" || len(ranges)+len(j.Forth.Seen.TransactionalTopics()) == 0 {
		return nil
	}
	if _, returned := j.laterReverseFailover(); returned || j.reverseState != nil && j.reverseIsCopying() {
		return nil // an earlier failback has changed the old source
	}
	if len(ranges) == 0 {
		return summarize(nil, doubt)
	}
	var parts []atrisk.Partition
	atFailover := j.Forth.Inventory.Stored().Topics
	for _, l := range j.observed.lanes {
		_, existed := atFailover[l.Topic]
		if selected, _ := j.Forth.Link.Selects(l.Topic); !selected || !l.onOldSource && !existed {
			continue
		}
		p := atrisk.Partition{Log: logscan.Log{Cluster: j.Forth.Src, Part: l.oldPart}, State: l.state, From: l.From, Tail: max(l.From, l.oldStart), End: l.End}
		if r, atRisk := ranges[l.Lane]; atRisk && l.hasState {
			p.From = r.From
		}
		gone := !l.onOldSource || l.recreated
		if gone || l.Lost || l.hasState && l.oldStart > p.From {
			doubt = cmp.Or(doubt, fmt.Errorf("records of %s/%d are gone", l.Topic, l.Partition))
		}
		if !gone {
			p.From = max(p.From, l.oldStart)
			parts = append(parts, p)
		}
	}
	if !slices.ContainsFunc(parts, func(p atrisk.Partition) bool { return p.Tail < p.End }) {
		parts = nil
	}
	found, err := atrisk.FindPartial(ctx, parts)
	return summarize(found, cmp.Or(doubt, err))
}

// recordsAtRisk returns what the link's unplanned failovers have stored, including waves. The error says that one may have missed some.
func (j *job) recordsAtRisk() (ranges map[model.Lane]model.RecordsAtRisk, unplanned bool, err error) {
	ranges = make(map[model.Lane]model.RecordsAtRisk)
	for _, stop := range j.Forth.View.Stops() {
		run, ok := j.Forth.Journal.Run(stop.ID)
		if !ok || stop.Lifted || run.Plan.Kind != model.KindFailover || run.Plan.Options.Planned {
			continue
		}
		unplanned = true
		if run.Plan.Transactions == nil {
			err = errors.New("an earlier release ran the failover, and stored no records at risk")
			continue
		}
		if run.Plan.Transactions.Incomplete {
			err = errors.New("a topic with transactions had left the link before failover " + run.ID)
		}
		for _, r := range run.Plan.Transactions.AtRisk {
			ranges[model.Lane{Link: j.Forth.Link.Name, Topic: r.Topic, Partition: r.Partition}] = r
		}
	}
	return ranges, unplanned, err
}

func summarize(found []model.PartialTransaction, doubt error) *model.Transactions {
	var text string
	exact := xslices.Count(found, func(t model.PartialTransaction) bool { return t.Exact })
	if exact > 0 {
		text = "the failover left " + phrase.GroupedCount(exact, "transaction") + " on the target in part"
	}
	if others := len(found) - exact; others > 0 {
		text = phrase.Clauses(text, phrase.GroupedCount(others, "producer")+" without an epoch for each transaction may have partial ones")
	}
	switch {
	case doubt != nil && text == "":
		text = "it is not known whether any is partial: " + doubt.Error()
	case doubt != nil:
		text += "; there may be more: " + doubt.Error()
	case text == "":
		text = "the failover left none on the target in part"
	}
	if len(found) > maxPartial {
		text += "; the first " + phrase.Grouped(maxPartial) + " are listed"
	}
	return &model.Transactions{Summary: text, Partial: found[:min(len(found), maxPartial)], Incomplete: doubt != nil || len(found) > maxPartial}
}
