package recovery

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"lockstep/internal/app/service/diagnosis"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/app/ui"
	"lockstep/internal/feature/shifts"
	"lockstep/internal/model"
)

// addressed returns a plan whose causes have commands for this command's configuration or service.
func (a *app) addressed(p model.FailoverPlan) model.FailoverPlan {
	if p.Causes == nil { // from a service of an older version
		p.Causes = diagnosis.OfSentences(p)
	}
	p.Causes, p.Groups = a.Addressed(p.Causes...), a.addressedGroups(p.Groups)
	return p
}

// writeAnswer prints a plan's causes, its verdict and its notes.
func writeAnswer(w io.Writer, p model.FailoverPlan) {
	verdict := "safe: " + p.Safe
	if p.Safe != "yes" {
		verdict += ", because of what is marked UNSAFE"
	}
	var notes []model.Cause
	for _, c := range p.Causes {
		if c.Severity == model.SeverityInfo {
			notes = append(notes, c)
			continue
		}
		writeCause(w, c, listed(p, c)...)
		if diagnosis.IsOutage(c) && p.Safe == "yes" {
			verdict += ", if no producer can still write to the source"
		}
	}
	if p.Offsets != nil {
		ui.Printf(w, "offsets: %s\n", shifts.Summary(p.Offsets))
	}
	fmt.Fprintln(w, verdict)
	for _, c := range notes {
		ui.WriteCause(w, label(c), c, listed(p, c)...)
	}
	fmt.Fprintln(w)
}

// listed returns the items to print with a cause. A failback's summaries only count theirs.
func listed(p model.FailoverPlan, c model.Cause) []string {
	if p.Kind == model.KindFailover {
		return nil
	}
	if more := c.Count - len(c.Items); more > 0 {
		return append(slices.Clone(c.Items), fmt.Sprintf("and %d more; the plan with -o json has all, under findings", more))
	}
	return c.Items
}

func label(c model.Cause) string {
	switch {
	case c.Unsafe:
		return "UNSAFE"
	case c.Severity == model.SeverityInfo:
		return "note"
	}
	return strings.ToUpper(string(c.Severity))
}

func writeCause(w io.Writer, c model.Cause, items ...string) {
	ui.WriteCause(w, label(c), c, items...)
	fmt.Fprintln(w)
}

// explainTarget prints the cause of a command that failed because the target does not respond, and returns err.
func explainTarget(w io.Writer, err error) error {
	if e, ok := errors.AsType[*standby.TargetError](err); ok {
		writeCause(w, e.Cause)
	}
	return err
}
