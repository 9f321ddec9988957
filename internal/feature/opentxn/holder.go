package opentxn

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
)

// holderTimeout is short, because the search for a cut waits for the result.
const holderTimeout = 2 * time.Second

// Holder reports on the transactions that hold back a cut. starts has their first offsets, and is not empty. Its detail names one:
// one that hangs, or else the oldest. open is false if the leaders show that all have ended.
func Holder(ctx context.Context, c *kafka.Cluster, starts map[kafka.Part]int64) (_ Report, open bool) {
	ctx, cancel := context.WithTimeout(kafka.SkipSilent(ctx), holderTimeout)
	defer cancel()
	parts := slices.SortedFunc(maps.Keys(starts), kafka.CompareParts)
	found, undescribed := kafka.OpenTransactions(ctx, c, parts)
	found = xslices.Filter(found, func(t kafka.OpenTransaction) bool { return t.Start == starts[t.Part] })
	if len(found) == 0 {
		return Report{Detail: OpenText(parts[0], starts[parts[0]])}, slices.ContainsFunc(parts, func(p kafka.Part) bool { return undescribed[p] })
	}
	return holder(serverOf(ctx, c, parts[0].Topic), found, time.Now()), true
}

// OpenText is the start of Holder's detail.
func OpenText(p kafka.Part, start int64) string {
	return fmt.Sprintf("a transaction is open in %s at offset %d", p, start)
}

func holder(server string, open []kafka.OpenTransaction, now time.Time) Report {
	hanging := xslices.Filter(open, func(t kafka.OpenTransaction) bool { return t.Hangs })
	t := slices.MinFunc(open, func(a, b kafka.OpenTransaction) int { return a.Began.Compare(b.Began) })
	if len(hanging) > 0 {
		t = hanging[0]
	}
	r := Report{Detail: fmt.Sprintf("%s, of producer id %d", OpenText(t.Part, t.Start), t.PID), Hangs: t.Hangs}
	if t.ID != "" {
		r.Detail += fmt.Sprintf(" with transactional id %q", t.ID)
	}
	shorten := model.Say("while its producer runs, cuts wait for each of its transactions: shorten them, or give its topics their own link or archive")
	switch {
	case t.Hangs:
		r.Detail += ", and hangs: its coordinator will write no marker there"
		for _, t := range hanging[:min(len(hanging), maxNamed)] {
			r.Advice = r.Advice.And(abortAdvice(server, transaction{OpenTransaction: t}))
		}
	case t.ID == "" || t.Began.IsZero():
		find := model.Command{Line: fmt.Sprintf("kafka-transactions.sh --bootstrap-server %s find-hanging %s --max-transaction-timeout 1", phrase.ShellWord(server), partitionFlags(t.Part))}
		r.Advice = shorten.And(find.In("if its producer has died, Kafka aborts it after transaction.timeout.ms, unless it hangs; a user who may describe all transactional ids can tell: ", ""),
			model.Say("if that lists it, abort it as lockstep runbook 'failback#open-transactions' shows"))
	default:
		r.Detail += fmt.Sprintf(", for %s now", max(0, now.Sub(t.Began).Round(time.Second)))
		r.Advice = shorten.And(model.Say("if its producer has died, Kafka aborts it at about " + t.Began.Add(t.Timeout).UTC().Format(time.RFC3339)))
	}
	return r
}

// TransactionalIDs is [kafka.TransactionalIDs] within the time of Holder.
func TransactionalIDs(ctx context.Context, c *kafka.Cluster, producers []int64) map[int64]string {
	ctx, cancel := context.WithTimeout(kafka.SkipSilent(ctx), holderTimeout)
	defer cancel()
	return kafka.TransactionalIDs(ctx, c, producers)
}
