package recovery

import (
	"fmt"
	"io"

	"lockstep/internal/model"
	"lockstep/internal/ui"
)

func writeAnswer(w io.Writer, p model.FailoverPlan) {
	if p.Safe == "yes" {
		fmt.Fprintln(w, "safe: yes")
	} else {
		fmt.Fprintln(w, "safe: no, because")
		for _, b := range p.Because {
			ui.WriteItem(w, b)
		}
	}
	if len(p.Notes) > 0 && p.Safe != "yes" {
		fmt.Fprintln(w, "notes:")
	}
	for _, n := range p.Notes {
		ui.WriteItem(w, n)
	}
	fmt.Fprintln(w)
}
