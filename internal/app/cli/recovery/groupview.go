package recovery

import (
	"cmp"
	"fmt"
	"io"
	"slices"

	"lockstep/failover"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
)

func skips(g model.GroupOutcome) bool { return g.Skips.Records > 0 }

func skipsText(g model.GroupOutcome) string {
	return phrase.Qualifier(g.Skips) + phrase.Grouped(g.Skips.Records)
}

// skippingFirst orders groups for a list that may be cut short.
func skippingFirst(gs []model.GroupOutcome) []model.GroupOutcome {
	return slices.SortedStableFunc(slices.Values(gs), func(a, b model.GroupOutcome) int { return cmp.Compare(b.Skips.Records, a.Skips.Records) })
}

// addressedGroups returns groups whose remedies reach the same service or configuration as this command.
func (a *app) addressedGroups(gs []model.GroupOutcome) []model.GroupOutcome {
	return xslices.Map(gs, func(g model.GroupOutcome) model.GroupOutcome {
		g.Remedy = a.AddressedCommand(g.Remedy)
		return g
	})
}

// writeAllGroups prints what a run does, or did, to each group.
func writeAllGroups(w io.Writer, p model.FailoverPlan) {
	writeGroups(w, p.Groups)
	if writeResuming(w, p) {
		fmt.Fprintln(w)
	}
}

// writeGroups prints the groups that will not simply resume at their committed offsets.
func writeGroups(w io.Writer, gs []model.GroupOutcome) {
	if len(gs) == 0 {
		return
	}
	shown := skippingFirst(gs)[:min(len(gs), ui.MaxSteps)]
	t := &ui.Table{Head: []string{"GROUP", "STATE", "READS AGAIN", "DETAIL"}}
	for _, g := range shown {
		t.Add(g.Group, g.State, phrase.Grouped(g.Again), g.Detail)
	}
	if skips(shown[0]) {
		t.Head = slices.Insert(t.Head, 2, "SKIPS")
		for i, g := range shown {
			t.Rows[i] = slices.Insert(t.Rows[i], 2, skipsText(g))
		}
	}
	if more := len(gs) - len(shown); more > 0 {
		t.Add(slices.Concat([]string{fmt.Sprintf("and %d more", more)}, make([]string, len(t.Head)-2), []string{"-o json lists all"})...)
	}
	_ = t.Write(w) // a closed terminal needs no output
	for _, g := range shown {
		writeRemedy(w, g)
	}
	fmt.Fprintln(w)
}

func writeRemedy(w io.Writer, g model.GroupOutcome) {
	if g.Remedy != "" {
		fmt.Fprintln(w, "  fix:  "+ui.Printable(g.Remedy)) // a command is not wrapped
	}
}

// writeResuming counts the groups that a failover does not list, and reports whether there are any. It says nothing of a run that has
// not committed all offsets.
func writeResuming(w io.Writer, p model.FailoverPlan) bool {
	n := p.Moves.Groups - len(xslices.Set(p.Groups, func(g model.GroupOutcome) string { return g.Group }))
	undone := func(s model.FailoverStep) bool {
		return s.Name == failover.StepGroups && s.State != "" && s.State != model.RunDone
	}
	if n <= 0 || !canStart(p) || slices.ContainsFunc(p.Steps, undone) {
		return false
	}
	noun, resume := "group", "resume at their"
	if len(p.Groups) > 0 {
		noun = "other group"
	}
	if n == 1 {
		resume = "resumes at its"
	}
	ui.Printf(w, "%s %s committed offsets\n", phrase.GroupedCount(n, noun), resume)
	return true
}

// writePlannedGroups names the groups that would skip or repeat records, for a short plan. Its warnings have the remedies.
func writePlannedGroups(w io.Writer, p model.FailoverPlan) {
	skipping, again := skippingFirst(xslices.Filter(p.Groups, skips)), xslices.Filter(p.Groups, func(g model.GroupOutcome) bool { return g.Again > 0 })
	if len(skipping) > 0 {
		ui.WriteHanging(w, "would skip records: ", phrase.List(xslices.Map(skipping, func(g model.GroupOutcome) string { return g.Group + " (" + skipsText(g) + ")" })))
	}
	if len(again) > 0 {
		ui.WriteHanging(w, "would read records again: ", phrase.List(xslices.Map(again, func(g model.GroupOutcome) string { return g.Group + " (" + phrase.Grouped(g.Again) + ")" })))
	}
	if len(skipping)+len(again) > 0 {
		writeResuming(w, p)
	}
}

// writeGroupsBriefly prints what a run did to the first few groups that it lists, and counts the others.
func writeGroupsBriefly(w io.Writer, p model.FailoverPlan) {
	const shown = 3
	for _, g := range skippingFirst(p.Groups)[:min(len(p.Groups), shown)] {
		if skips(g) {
			g.State += ", skips " + phrase.Records(g.Skips)
		}
		if g.Again > 0 {
			g.State += ", reads " + phrase.GroupedCount(g.Again, "record") + " again"
		}
		ui.WriteHanging(w, "group ", g.Group+" ("+g.State+"): "+g.Detail)
		writeRemedy(w, g)
	}
	if len(p.Groups) > shown {
		ui.Printf(w, "and %s; lockstep %s status %s lists them\n", phrase.Count(len(p.Groups)-shown, "more group"), p.Kind.Command(), p.Link)
	}
	if len(p.Groups) > 0 {
		writeResuming(w, p)
	}
}
