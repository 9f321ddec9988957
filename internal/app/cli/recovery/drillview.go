package recovery

import (
	"io"
	"strings"
	"time"

	"lockstep/failover/drill"
	"lockstep/internal/app/ui"
	"lockstep/internal/when"
)

// writeDrill shows a report for people: the verdict, a line for each check, the parts of a failover, and what was found.
func writeDrill(w io.Writer, r drill.Report) error {
	ui.Printf(w, "drill %s of link %s, %s to %s: %s\n", r.ID, ui.Printable(r.Link), r.Source, r.Target, r.Result)
	ui.Printf(w, "%s, by %s, took %s\n\n", when.Text(r.At.Truncate(time.Second)), ui.Printable(r.By), ui.Seconds(&r.Seconds))
	t := &ui.Table{Head: []string{"CHECK", "RESULT", "SEEN"}}
	for _, c := range r.Checks {
		t.Add(c.Name, c.Result.String(), ui.Harmless(c.Detail))
	}
	if err := t.Write(w); err != nil {
		return err
	}
	if len(r.RTO.Parts) > 0 {
		ui.Printf(w, "\na failover would take\n")
		t := &ui.Table{Head: []string{"PART", "TIME", "HOW"}}
		for _, p := range r.RTO.Parts {
			t.Add(p.Name, partTime(p.Seconds), p.How)
		}
		if err := t.Write(w); err != nil {
			return err
		}
	}
	for _, c := range r.Checks {
		writeFindings(w, c)
	}
	return nil
}

func writeFindings(w io.Writer, c drill.Check) {
	for _, f := range c.Findings {
		var about []string
		if f.Group != "" {
			about = append(about, "group "+ui.Printable(f.Group))
		}
		if f.Place != "" {
			about = append(about, ui.Printable(f.Place))
		}
		ui.Printf(w, "\n%s: %s\n", strings.Join(append([]string{c.Name, f.Result.String()}, about...), ", "), f.Detail)
		if f.Remedy != "" {
			ui.Printf(w, "  what to do: %s\n", f.Remedy)
		}
	}
	if c.More > 0 {
		ui.Printf(w, "\n%s: %d more of these\n", c.Name, c.More)
	}
}

// partTime prints the time of a part of a failover, which may be a thousandth of a second.
func partTime(p *float64) string {
	if p == nil {
		return "not known"
	}
	d := time.Duration(*p * float64(time.Second))
	switch {
	case d >= time.Second:
		return d.Round(100 * time.Millisecond).String()
	case d >= time.Millisecond:
		return d.Round(time.Millisecond).String()
	}
	return "under 1ms"
}
