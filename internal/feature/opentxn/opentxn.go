// Package opentxn tells an operator which open transactions hold up a run, and how each ends.
//
// Kafka ends a transaction by its timeout, unless it hangs: its coordinator has forgotten the partition, as after a crash of the brokers.
// Only then is an abort advised without a condition, since aborting one partition of a live transaction makes it partial.
package opentxn

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/cut"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
)

const (
	// maxNamed bounds the transactions that a report names.
	maxNamed = 10
	// describeTimeout bounds the requests for a report, which names the partitions without them.
	describeTimeout = 5 * time.Second
)

// Report describes the open transactions of some partitions.
type Report struct {
	Detail string
	Advice model.Advice
	// Hangs says that waiting cannot end one of them.
	Hangs bool
}

// transaction is one that held back a partition when its offsets were listed.
type transaction struct {
	kafka.OpenTransaction
	ended bool // since then
}

// Err returns the report as an error.
func (r Report) Err() error { return r.Advice.Wrap(errors.New(r.Detail)) }

// Describe reports on partitions whose last stable offsets are below their high watermarks. stable has the former, and is not empty.
func Describe(ctx context.Context, c *kafka.Cluster, stable map[kafka.Part]int64) Report {
	ctx, cancel := context.WithTimeout(ctx, describeTimeout)
	defer cancel()
	parts := slices.SortedFunc(maps.Keys(stable), kafka.CompareParts)
	found, undescribed := kafka.OpenTransactions(ctx, c, parts)
	open := xslices.Map(found, func(t kafka.OpenTransaction) transaction { return transaction{OpenTransaction: t} })
	stillOpen := xslices.Set(found, func(t kafka.OpenTransaction) kafka.Part { return t.Part })
	for _, p := range parts {
		if !stillOpen[p] {
			open = append(open, transaction{kafka.OpenTransaction{Part: p, Start: stable[p], PID: -1}, !undescribed[p]})
		}
	}
	return report(c.Name(), serverOf(ctx, c, parts[0].Topic), open)
}

// serverOf returns a broker's address for a command.
func serverOf(ctx context.Context, c *kafka.Cluster, topic string) string {
	if meta, err := c.Metadata(ctx, topic); err == nil && len(meta.Brokers) > 0 {
		return slices.Min(slices.Collect(maps.Values(meta.Brokers)))
	}
	return "HOST:PORT"
}

func report(cluster, server string, open []transaction) Report {
	hanging := xslices.Filter(open, func(t transaction) bool { return t.Hangs })
	named := append(hanging, xslices.Filter(open, func(t transaction) bool { return !t.Hangs })...)
	named = named[:min(len(named), maxNamed)]
	items := xslices.Map(named, describe)
	if more := len(open) - len(named); more > 0 {
		items = append(items, fmt.Sprintf("and %d more", more))
	}
	r := Report{Detail: fmt.Sprintf("a transaction is open on cluster %s: %s", cluster, strings.Join(items, "; ")), Hangs: len(hanging) > 0}
	if len(hanging) < len(open) {
		r.Advice = model.Say("stop its producer, and wait until Kafka has ended the transaction")
	}
	for _, t := range named {
		if t.Hangs || t.ID == "" && !t.ended {
			r.Advice = r.Advice.And(abortAdvice(server, t))
		}
	}
	return r
}

func describe(t transaction) string {
	text := fmt.Sprintf("%s from offset %d", t.Part, t.Start)
	switch {
	case t.ended:
		return text + ", which has just ended"
	case t.Hangs:
		return fmt.Sprintf("%s, of transactional id %q, hangs: its coordinator is at %s, and will write no marker there", text, t.ID, t.State)
	case t.ID != "" && t.Began.IsZero():
		return fmt.Sprintf("%s, of transactional id %q", text, t.ID)
	case t.ID != "":
		return fmt.Sprintf("%s, of transactional id %q, times out at %s", text, t.ID, t.Began.Add(t.Timeout).UTC().Format(time.RFC3339))
	case t.PID >= 0:
		return fmt.Sprintf("%s, of producer id %d, which no coordinator shows to Lockstep", text, t.PID)
	}
	return text
}

// abortAdvice saves the records first: a coordinator can skip the marker of a commit too, and Kafka has no tool that writes that one.
func abortAdvice(server string, t transaction) model.Advice {
	server = phrase.ShellWord(server)
	partition := partitionFlags(t.Part)
	save := model.Command{Line: fmt.Sprintf("kafka-console-consumer.sh --bootstrap-server %s %s --offset %d --isolation-level read_uncommitted --timeout-ms 10000", server, partition, t.Start)}
	abort := model.Command{Line: fmt.Sprintf("kafka-transactions.sh --bootstrap-server %s abort %s --start-offset %d", server, partition, t.Start)}
	if t.Part.Topic == cut.OffsetsTopic {
		return abort.In("abort it; if its producer had committed it, its group processes that input again: ", "")
	}
	first := "its producer may have committed it, so save the records of " + t.Part.String() + ": "
	if !t.Hangs {
		first = "if it outlasts the producer's transaction.timeout.ms, it hangs: then save the records of " + t.Part.String() + ": "
	}
	return save.In(first, "").And(abort.In("then abort it: ", ""))
}

func partitionFlags(p kafka.Part) string {
	return fmt.Sprintf("--topic %s --partition %d", phrase.ShellWord(p.Topic), p.Partition)
}
