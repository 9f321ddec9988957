package cli

import (
	"cmp"
	"strconv"

	"lockstep/api"
	"lockstep/checkpoint"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
)

// This file shows what groups would skip and read again. A nil outcome is not known.

func wouldSkip(o *model.ReadOutcome) bool { return o != nil && o.Skips.Records > 0 }

func skipsText(o *model.ReadOutcome) string {
	if o == nil {
		return "-"
	}
	return phrase.Qualifier(o.Skips) + strconv.FormatInt(o.Skips.Records, 10)
}

// rereadText takes the larger count, as a failover's plan does: only again includes what a held pipeline repeats.
func rereadText(again *int64, o *model.ReadOutcome) string {
	if o == nil {
		return ui.Offset(again)
	}
	return strconv.FormatInt(max(o.Repeats, xslices.ValueOr(again, 0)), 10)
}

// outcomeHead names the columns of outcomeCells, which are for CSV.
func outcomeHead() []string { return []string{"SKIPS", "SKIPS COUNT", "REPEATS"} }

func outcomeCells(o *model.ReadOutcome) []string {
	if o == nil {
		return []string{"-", "-", "-"}
	}
	return []string{ui.Offset(&o.Skips.Records), string(o.Skips.Count), ui.Offset(&o.Repeats)}
}

// addOutcome adds a group's counts, their cause and their remedy to the table of groups show.
func addOutcome(t *ui.Table, g api.Group) {
	o := g.Outcome
	switch {
	case o != nil:
		t.Add("would skip", skipsText(o))
	case g.Partitions.Total > 0 && g.State != string(checkpoint.StateFailedOver):
		t.Add("would skip", "not known")
	}
	t.Add("would read again", rereadText(g.RecordsAgain, o))
	if o != nil && o.Cause != "" {
		t.Add("why", o.Cause)
	}
	if o != nil && o.Remedy != "" {
		t.Add("to avoid that", o.Remedy)
	}
}

// explainSkips follows a list of groups with the cause and the remedy of the first few that would skip records.
func (a *app) explainSkips(groups []api.Group) {
	const shown = 3
	skipping := xslices.Filter(groups, func(g api.Group) bool { return wouldSkip(g.Outcome) })
	for _, g := range skipping[:min(len(skipping), shown)] {
		ui.WriteHanging(a.Stderr, "warning: ", "group "+ui.Printable(g.Group)+" would skip "+phrase.Records(g.Outcome.Skips)+": "+g.Outcome.Cause)
		if remedy := cmp.Or(g.Outcome.Remedy, g.Remedy); remedy != "" {
			ui.WriteHanging(a.Stderr, "  fix:  ", remedyText(remedy))
		}
	}
	if len(skipping) > shown {
		ui.Printf(a.Stderr, "and %s; lockstep groups show GROUP says why\n", phrase.GroupedCount(len(skipping)-shown, "more group"))
	}
}
