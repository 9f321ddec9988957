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
// link without transactions, and if planned failovers have copied all of them.
func (j *job) partialTransactions(ctx context.Context) *model.Transactions {
	stored := j.recordsAtRisk()
	if j.state.Whole == nil || len(stored.ranges)+len(j.Forth.Seen.TransactionalTopics()) == 0 {
		return nil
	}
	if _, returned := j.laterReverseFailover(); returned || j.reverseIsCopying() {
		return nil // an earlier failback has changed the old source
	}
	w := j.readWaves(ctx)
	if !stored.possible && len(w.cutting) == 0 {
		return nil
	}
	doubt := stored.doubt
	if topics := j.unsearchableTopics(w, stored.incomplete); len(topics) > 0 {
		doubt = fmt.Errorf("the copy of %s ended early, and what the target lacks there is gone or no longer selected", phrase.List(topics))
	}
	if len(stored.ranges)+len(w.cutting) == 0 {
		return summarize(nil, doubt)
	}
	parts, gone := j.partitionsToSearch(stored.ranges, w)
	found, err := atrisk.FindPartial(ctx, parts)
	return summarize(found, cmp.Or(doubt, gone, err))
}

// partitionsToSearch returns the old source's ranges that can hold part of a partial transaction. The error says that some are gone.
func (j *job) partitionsToSearch(ranges map[model.Lane]model.RecordsAtRisk, w waves) (parts []atrisk.Partition, gone error) {
	atFailover := j.Forth.Inventory.Stored().Topics
	for _, l := range j.observed.lanes {
		_, existed := atFailover[l.Topic]
		if selected, _ := j.Forth.Link.Selects(l.Topic); !w.moved[l.Topic] && (!selected || !l.onOldSource && !existed) {
			continue
		}
		p := j.tailOf(l)
		r, atRisk := ranges[l.Lane]
		if atRisk && l.hasState {
			p.From = r.From
		}
		p.SinceWave = p.From
		if from, found := w.firstAtRisk(l); found {
			p.SinceWave = min(p.From, from)
			atRisk = true
		}
		if l.goneFrom(p.SinceWave) && (atRisk || !w.moved[l.Topic]) { // unsearchableTopics judges the tails of waves
			gone = cmp.Or(gone, fmt.Errorf("records of %s/%d are gone", l.Topic, l.Partition))
		}
		if !l.logGone() {
			p.From = max(p.From, l.oldStart)
			p.SinceWave = max(p.SinceWave, l.oldStart)
			parts = append(parts, p)
		}
	}
	if !slices.ContainsFunc(parts, func(p atrisk.Partition) bool { return p.Tail < p.End }) {
		return nil, gone
	}
	return parts, gone
}

// tailOf returns a lane's partition on the old source, without records at risk.
func (j *job) tailOf(l *lane) atrisk.Partition {
	return atrisk.Partition{Log: logscan.Log{Cluster: j.Forth.Src, Part: l.oldPart}, State: l.state, SinceWave: l.From, From: l.From, Tail: max(l.From, l.oldStart), End: l.End}
}

// logGone reports whether the old source has no log to which the lane's offsets apply.
func (l *lane) logGone() bool { return !l.onOldSource || l.recreated }

// goneFrom reports whether the old source has lost any of the lane's records from an offset on.
func (l *lane) goneFrom(offset int64) bool {
	return l.logGone() || l.Lost || l.hasState && l.oldStart > offset
}

// storedRisk is what a link's failovers, including waves, have stored about transactions.
type storedRisk struct {
	possible   bool                               // one was unplanned, or names incomplete topics
	ranges     map[model.Lane]model.RecordsAtRisk // of the failover of the whole link, which lists those of moved topics too
	incomplete []string                           // topics whose transactions may be partial outside the ranges
	doubt      error                              // why the ranges are not known
}

func (j *job) recordsAtRisk() storedRisk {
	stored := storedRisk{ranges: make(map[model.Lane]model.RecordsAtRisk)}
	for _, f := range j.state.Failovers {
		run := f.Run
		if run.ID == "" || run.Plan.Options.Planned && run.Plan.Transactions == nil {
			continue
		}
		stored.possible = true
		switch t := run.Plan.Transactions; {
		case f.IsWave(): // readWaves finds what it has cut
		case t == nil || t.Incomplete && len(t.IncompleteTopics) == 0:
			stored.doubt = errors.New("an earlier release ran the failover, and did not store all records at risk")
		default:
			stored.incomplete = t.IncompleteTopics
			for _, r := range t.AtRisk {
				stored.ranges[model.Lane{Link: j.Forth.Link.Name, Topic: r.Topic, Partition: r.Partition}] = r
			}
		}
	}
	return stored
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
