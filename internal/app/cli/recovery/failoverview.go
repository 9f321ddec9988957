package recovery

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"lockstep/api"
	"lockstep/failover"
	"lockstep/failover/failback"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/difference"
	"lockstep/internal/model"
)

// showFailoverPlan prints a plan as a command's output.
func (a *app) showFailoverPlan(cmd *cobra.Command, p model.FailoverPlan) error {
	if a.Output == "json" {
		return a.Print(api.FailoverPlan{Schema: api.Schema, Plan: p}, nil)
	}
	p = a.addressed(p)
	flags := nextFlags(cmd, p)
	if a.Short() {
		shortPlan{p, a.clustersOf(cmd, p.Link)}.write(a.Stdout, func(w io.Writer) {
			outage, _ := sourceOutage(p)
			for _, step := range outage.Next {
				ui.WriteNext(w, step.Text, step.Command)
			}
			a.writePlanNext(w, p, flags)
			if outage.Runbook != "" {
				ui.Printf(w, "runbook: lockstep runbook %s\n", phrase.ShellWord(outage.Runbook))
			}
		})
		return nil
	}
	new(runView).writePlan(a.Stdout, p)
	if canStart(p) {
		writeSteps(a.Stdout, p.Steps, false)
		fmt.Fprintln(a.Stdout)
	}
	ui.WriteResult(a.Stdout, planSummary(p))
	a.writePlanNext(a.Stdout, p, flags)
	return nil
}

// nextFlags returns the flags of the run that a plan advises: its own, but no --tail that doubles records.
func nextFlags(cmd *cobra.Command, p model.FailoverPlan) []string {
	omitted := []string{"dry-run", "yes", "force", "timeout", "verbose"}
	if doubles(p) == "" {
		return command.GivenFlags(cmd.LocalFlags(), omitted...)
	}
	return append([]string{"--tail", failback.TailRebuild}, command.GivenFlags(cmd.LocalFlags(), append(omitted, "tail")...)...)
}

// writeRisks prints the records that each topic would lose, and only counts the complete topics.
// If the source was unreachable at the check, its end offsets are older, and it may have accepted more records since.
func writeRisks(w io.Writer, p model.FailoverPlan) {
	rs, at := p.RPO, p.At
	ran := p.Kind == model.KindFailback || slices.ContainsFunc(p.Steps, func(s model.FailoverStep) bool { return s.Name == failover.StepSettle && !s.Ended.IsZero() })
	if len(rs) == 0 {
		return
	}
	t := &ui.Table{Head: []string{"TOPIC", "MISSING RECORDS", "BYTES", "LAG"}}
	if ran {
		t.Head[3] = "TIME SPAN"
	}
	if forwarded(p) {
		t.Head[1] = "FORWARDED RECORDS"
	}
	whole, last := 0, at
	for _, r := range rs {
		if r.Records != nil && *r.Records == 0 && !r.AtLeast {
			whole++
			if !r.AsOf.IsZero() && r.AsOf.Before(last) {
				last = r.AsOf
			}
			continue
		}
		if len(t.Rows) == ui.MaxSteps {
			t.Add("…", "", "", "")
		}
		when := ui.LagTime(cmp.Or(r.Seconds, r.SecondsAtLeast), r.Seconds == nil)
		if ran {
			when = cmp.Or(difference.SpanText(r.Tally()), "-")
		}
		if len(t.Rows) <= ui.MaxSteps {
			t.Add(r.Topic, missingText(r), bytesOrUnknown(r.Bytes), when)
		}
	}
	noun := "topic"
	if len(t.Rows) > 0 {
		noun = "other topic"
		_ = t.Write(w) // a closed terminal needs no output
	}
	writeUncounted(w, p)
	switch {
	case whole > 0 && last.Before(at):
		ui.Printf(w, "%s complete up to %s, when the source was last reachable\n", phrase.GroupedCount(whole, noun), last.UTC().Format(time.RFC3339))
	case whole > 0:
		fmt.Fprintln(w, phrase.GroupedCount(whole, noun)+" complete")
	}
	fmt.Fprintln(w)
}

// forwarded reports whether a failback has appended all of its tail to the new source.
func forwarded(p model.FailoverPlan) bool {
	return p.Options.Tail == failback.TailForward &&
		slices.ContainsFunc(p.Steps, func(s model.FailoverStep) bool {
			return s.Name == failback.StepTail && s.State == model.RunDone && s.Warning == ""
		})
}

func writeUncounted(w io.Writer, p model.FailoverPlan) {
	if open := xslices.Filter(p.RPO, func(r model.TopicRisk) bool { return r.AtLeast }); len(open) > 0 && p.Kind == model.KindFailover {
		ui.WriteHanging(w, "", "not counted: records in or behind an open transaction in "+phrase.List(xslices.Map(open, func(r model.TopicRisk) string { return r.Topic })))
	}
}

func missingText(r model.TopicRisk) string {
	switch {
	case r.Records == nil, r.AtLeast && *r.Records == 0:
		return "not known"
	case r.AtLeast:
		return "at least " + phrase.Grouped(*r.Records)
	}
	return phrase.Qualifier(r.Tally()) + phrase.Grouped(*r.Records)
}

func bytesOrUnknown(n *int64) string {
	if n == nil {
		return "-"
	}
	return ui.HumanBytes(float64(*n))
}

// writeClients shows which applications must be restarted.
func writeClients(w io.Writer, clients string) {
	if clients == "" {
		return
	}
	ui.WriteHanging(w, "clients: ", clients)
	fmt.Fprintln(w)
}

// writeSteps prints the steps of a plan or, with done, their states and durations.
func writeSteps(w io.Writer, steps []model.FailoverStep, done bool) {
	t := &ui.Table{Head: []string{"STEP", "DOES", "CAN BE UNDONE"}}
	if done {
		t.Head = []string{"STEP", "STATE", "TOOK", "DETAIL"}
	}
	for _, s := range steps {
		if done {
			t.Add(s.Name, string(s.State), tookText(s.Began, s.Ended), s.Detail)
			continue
		}
		undo := "no"
		if s.CanUndo {
			undo = "yes"
		}
		t.Add(s.Name, s.Does, undo)
	}
	_ = t.Write(w) // as above
}

// showFailoverRun prints a run: how it ended, what each step did, and what is missing on the target.
func (a *app) showFailoverRun(run model.FailoverRun) error {
	if a.Output == "json" {
		return a.Print(api.FailoverRunAnswer{Schema: api.Schema, Run: run}, nil)
	}
	run.Plan.Groups = a.addressedGroups(run.Plan.Groups)
	writeRun(a.Stdout, run)
	return nil
}

func writeRun(w io.Writer, run model.FailoverRun) {
	ui.Printf(w, "%s %s of link %s: %s", run.Plan.Kind, run.ID, run.Plan.Link, run.State)
	if !run.Ended.IsZero() {
		ui.Printf(w, " after %s", tookText(run.Began, run.Ended))
	}
	ui.Printf(w, "\n\n")
	writeSteps(w, run.Plan.Steps, true)
	fmt.Fprintln(w)
	new(runView).writeOutcome(w, run)
	writeRunCauses(w, run)
}
