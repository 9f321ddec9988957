package validate

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"lockstep/internal/app/ui"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
)

func writeRow(w io.Writer, result, text string) {
	ui.WriteHanging(w, fmt.Sprintf("%-8s", result), text)
}

// writeChecks prints the main checks, and all that did not pass.
func writeChecks(w io.Writer, found []finding, all bool) {
	for _, f := range found {
		if all || f.main || f.Result != resultOK {
			writeRow(w, f.Result, f.What+": "+ui.OneLine(f.Detail))
			if f.Remedy != "" {
				writeRow(w, "", "what to do: "+f.Remedy)
			}
		}
	}
}

// writeGuarantees prints the guarantees of each link. Those with the same result and reason share a line; a yes has a reason only with all.
func writeGuarantees(w io.Writer, guarantees []guarantee, all bool) {
	var rows []guarantee
	for _, g := range guarantees {
		g.Name = strings.Replace(g.Name, "exactly-once", "no duplicates after a crash", 1) // to Kafka users that name means transactions
		if g.Result == givenYes && !all {
			g.Detail = ""
		}
		if i := slices.IndexFunc(rows, func(r guarantee) bool { return r.Link == g.Link && r.Result == g.Result && r.Detail == g.Detail }); i >= 0 {
			rows[i].Name += ", " + g.Name
		} else {
			rows = append(rows, g)
		}
	}
	for i, g := range rows {
		if i == 0 || rows[i-1].Link != g.Link {
			ui.Printf(w, "\nguarantees of link %s\n", g.Link)
		}
		writeRow(w, g.Result, strings.TrimSuffix(g.Name+": "+ui.OneLine(g.Detail), ": "))
	}
}

// conclude ends a report in which nothing has failed. Otherwise err is the result.
func (a *app) conclude(r report, err error) error {
	if err != nil || a.Output != "table" {
		return err
	}
	result := fmt.Sprintf("all %d checks passed", len(r.Checks))
	if n := countResults(r.Checks, resultWarning); n > 0 {
		result = "no check failed; " + phrase.Count(n, "warning") + " above"
	}
	fmt.Fprintln(a.Stdout)
	ui.WriteResult(a.Stdout, result)
	if r.hasRun {
		ui.WriteNext(a.Stdout, "", a.Line("status"))
	} else {
		ui.WriteNext(a.Stdout, "", "lockstep run"+a.ConfigFlags())
	}
	return nil
}

func countResults(found []finding, result string) int {
	return xslices.Count(found, func(f finding) bool { return f.Result == result })
}

func failedChecks(found []finding) error {
	if failed := countResults(found, resultFailed); failed > 0 {
		return fmt.Errorf("%d of %d checks failed: fix them as shown above, then validate again", failed, len(found))
	}
	return nil
}
