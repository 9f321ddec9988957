package recovery

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"lockstep/internal/app/ui"
	"lockstep/internal/model"
)

// runView prints what precedes and follows the steps of a run. It repeats a part of the plan only if the run has changed it.
type runView struct {
	plan  model.FailoverPlan // zero if none was printed
	shown []string
}

func (v *runView) writePlan(w io.Writer, p model.FailoverPlan) {
	v.plan = p
	ui.Printf(w, "%s of link %s\n\n", p.Kind, p.Link)
	writeAnswer(w, p)
	if !canStart(p) {
		p.Clients = ""
	}
	v.writeEffects(w, p)
}

func (v *runView) writeOutcome(w io.Writer, run model.FailoverRun) {
	if len(run.Unsealed) > 0 {
		ui.WriteItem(w, "not sealed, so that a stale lockstep process could still write to them: "+strings.Join(run.Unsealed[:min(len(run.Unsealed), ui.MaxSteps)], ", "))
		fmt.Fprintln(w)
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
		func(w io.Writer) { writeGroups(w, p.Groups) },
		func(w io.Writer) { writeClients(w, p.Clients) },
	} {
		var text strings.Builder
		if write(&text); !slices.Contains(v.shown, text.String()) {
			v.shown = append(v.shown, text.String())
			write(w)
		}
	}
}
