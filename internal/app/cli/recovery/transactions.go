package recovery

import (
	"fmt"
	"io"
	"strconv"

	"lockstep/internal/app/ui"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
)

// writeTransactions prints a failover's records at risk, or a failback's partial transactions.
func writeTransactions(w io.Writer, ts *model.Transactions) {
	if ts == nil {
		return
	}
	ui.WriteHanging(w, "transactions: ", ts.Summary)
	t := atRiskTable(ts.AtRisk)
	if len(ts.Partial) > 0 {
		t = partialTable(ts.Partial)
	}
	more := len(t.Rows) - ui.MaxSteps
	if len(t.Rows) > 0 {
		t.Rows = t.Rows[:min(len(t.Rows), ui.MaxSteps)]
		_ = t.Write(w) // a closed terminal needs no output
	}
	if more > 0 {
		ui.Printf(w, "and %d more; -o json lists them\n", more)
	}
	fmt.Fprintln(w)
}

// writeTransactionsBriefly prints their summary, unless no transaction is at stake.
func writeTransactionsBriefly(w io.Writer, ts *model.Transactions) {
	if ts != nil && (ts.Cut != nil || ts.Incomplete || len(ts.Partial) > 0 || len(atRiskTable(ts.AtRisk).Rows) > 0) {
		ui.Printf(w, "transactions: %s\n", ts.Summary)
	}
}

func atRiskTable(ranges []model.RecordsAtRisk) *ui.Table {
	t := &ui.Table{Head: []string{"PARTITION", "AT RISK", "SOURCE OFFSETS", "TARGET OFFSETS"}}
	for _, r := range ranges {
		switch {
		case !r.Transactional:
		case r.AtLeast:
			t.Add(partitionText(r.SourceRange), "at least "+phrase.Grouped(r.Records), fmt.Sprintf("from %d", r.From), fmt.Sprintf("from %d", r.TargetFrom))
		default:
			t.Add(partitionText(r.SourceRange), phrase.Grouped(r.Records), offsetsText(r.From, r.To), offsetsText(r.TargetFrom, r.TargetTo))
		}
	}
	return t
}

func partialTable(partial []model.PartialTransaction) *ui.Table {
	t := &ui.Table{Head: []string{"PRODUCER", "EPOCH", "PARTIAL", "ON THE TARGET", "ONLY ON THE OLD SOURCE"}}
	for _, p := range partial {
		answer := "maybe"
		if p.Exact {
			answer = "yes"
		}
		copied := xslices.Map(p.Copied, func(r model.CopiedRange) string {
			return fmt.Sprintf("%s/%d %s", r.TargetTopic, r.Partition, offsetsText(r.TargetFrom, r.TargetTo))
		})
		missing := xslices.Map(p.Missing, func(r model.SourceRange) string { return partitionText(r) + " " + offsetsText(r.From, r.To) })
		t.Add(strconv.FormatInt(p.ProducerID, 10), strconv.Itoa(int(p.Epoch)), answer, phrase.List(copied), phrase.List(missing))
	}
	return t
}

func partitionText(r model.SourceRange) string { return fmt.Sprintf("%s/%d", r.Topic, r.Partition) }

// offsetsText returns the first and the last offset of [from, to).
func offsetsText(from, to int64) string {
	if to-from == 1 {
		return strconv.FormatInt(from, 10)
	}
	return fmt.Sprintf("%d-%d", from, to-1)
}

// notWhole says why a failover of a whole link with transactions: whole does not keep its promise, or "".
func notWhole(p model.FailoverPlan) string {
	if p.Transactions == nil || p.Transactions.Cut == nil || len(p.Options.Topics) > 0 {
		return ""
	}
	return p.Transactions.Cut.NotWhole
}
