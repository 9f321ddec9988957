package recovery

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"lockstep/api"
	"lockstep/failover"
	"lockstep/failover/failback"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/finding"
	"lockstep/internal/model"
)

// runView prints what precedes and follows the steps of a run. It repeats a part of the plan only if the run has changed it.
type runView struct {
	short bool
	link  api.Link           // set if short
	plan  model.FailoverPlan // zero if none was printed
	shown []string
}

func (v *runView) writePlan(w io.Writer, p model.FailoverPlan) {
	v.plan = p
	if v.short {
		shortPlan{p, v.link}.write(w, func(io.Writer) {})
		return
	}
	ui.Printf(w, "%s of link %s\n\n", p.Kind, p.Link)
	writeAnswer(w, p)
	if !canStart(p) {
		p.Clients = ""
	}
	v.writeEffects(w, p)
}

// writeDecision repeats, right above the prompt, what the operator agrees to.
func (v *runView) writeDecision(w io.Writer) {
	p := v.plan
	instead := "  instead, "
	if v.short {
		instead = "instead of --tail keep, "
		fmt.Fprintln(w)
	} else {
		ui.Printf(w, "%s\n", planSummary(p))
		writeTail(w, model.FailoverRun{Plan: p})
	}
	if v.short && p.Kind == model.KindFailover && !p.Options.Planned {
		ui.Printf(w, "stop the clients before they can reach %s, and restart them there afterwards\n", v.link.Target)
	}
	if records, _ := missing(p); records > 0 && p.Options.Tail == failback.TailKeep && doubles(p) == "" {
		ui.WriteHanging(w, instead, "--tail forward appends them to the target, and --tail rebuild empties the old topics and copies them again")
	}
	if why := notWhole(p); why != "" {
		ui.WriteHanging(w, "transactions may be partial: ", why)
	}
	if withoutSource(p) {
		ui.Printf(w, "if only the network is cut, both clusters will accept writes\n")
	} else if hasFinding(p, finding.SourceAlive) {
		ui.Printf(w, "what is written to the source from now on is lost: to lose nothing, answer no and add --planned\n")
	}
	switch i := slices.IndexFunc(p.Steps, func(s model.FailoverStep) bool { return !s.CanUndo }); {
	case i >= 0 && v.short:
		ui.Printf(w, "it cannot be undone once it reaches step %d of %d\n", i+1, len(p.Steps))
	case i >= 0:
		ui.WriteHanging(w, "", "it cannot be undone once it reaches step "+p.Steps[i].Name+", which "+p.Steps[i].Does)
	}
	if text := doubles(p); text != "" {
		ui.WriteHanging(w, "warning: ", text)
	}
}

// writeAttention prints what an operator must know of a run's steps and groups.
func writeAttention(w io.Writer, run model.FailoverRun) {
	for _, s := range run.Plan.Steps {
		hook := s.Name == failover.StepBefore || s.Name == failover.StepAfter
		export := s.Name == failback.StepExport && run.Plan.Kind == model.KindDiscard // a failback's is part of the result
		if s.State == model.RunPartly {
			ui.WriteHanging(w, "not done: ", s.Detail)
		} else if s.State == model.RunDone && s.Detail != "" && (hook || export) {
			ui.WriteHanging(w, s.Name+": ", s.Detail)
		}
		if s.Warning != "" {
			ui.WriteHanging(w, "warning: ", s.Warning)
		}
	}
	writeGroupsBriefly(w, run.Plan)
}

func (v *runView) writeOutcome(w io.Writer, run model.FailoverRun) {
	if len(run.Unsealed) > 0 {
		ui.WriteItem(w, "not sealed, so that a stale lockstep process could still write to them: "+strings.Join(run.Unsealed[:min(len(run.Unsealed), ui.MaxSteps)], ", "))
		fmt.Fprintln(w)
	}
	if v.short {
		writeAttention(w, run)
		if t := run.Plan.Transactions; t != nil && (v.plan.Transactions == nil || v.plan.Transactions.Summary != t.Summary) {
			writeTransactionsBriefly(w, t)
		}
		return
	}
	if run.State != model.RunDone && run.State != model.RunPartly {
		run.Plan.Clients = ""
	}
	if run.State != model.RunAborted {
		v.writeEffects(w, run.Plan)
	}
}

func (v *runView) writeEffects(w io.Writer, p model.FailoverPlan) {
	for _, write := range []func(io.Writer){
		func(w io.Writer) { writeRisks(w, p) },
		func(w io.Writer) { writeTransactions(w, p.Transactions) },
		func(w io.Writer) { writeAllGroups(w, p) },
		func(w io.Writer) { writeClients(w, p.Clients) },
	} {
		var text strings.Builder
		if write(&text); !slices.Contains(v.shown, text.String()) {
			v.shown = append(v.shown, text.String())
			write(w)
		}
	}
}
