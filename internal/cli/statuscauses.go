package cli

import (
	"cmp"
	"context"
	"io"
	"slices"
	"strings"

	"lockstep/api"
	"lockstep/internal/model"
	"lockstep/internal/phrase"
	"lockstep/internal/service/diagnosis"
	"lockstep/internal/ui"
)

// Status fits a terminal of this size, with one row left for the prompt.
const screenRows, screenColumns = 23, 80

// linkCause is a cause with the name of its link.
type linkCause struct {
	link string
	model.Cause
}

func (c linkCause) label() string { return strings.ToUpper(string(c.Severity)) + " " + c.link }

// causesOf returns the causes of all links, the worst first.
func (a *app) causesOf(ctx context.Context, b api.Backend, links []api.Link) (all []linkCause, err error) {
	for _, l := range links {
		if l.Causes == nil {
			if l.Causes, err = diagnoseOlder(ctx, b, l); err != nil {
				return nil, err
			}
		}
		for _, c := range a.Addressed(l.Causes...) {
			all = append(all, linkCause{l.Name, c})
		}
	}
	slices.SortStableFunc(all, func(a, b linkCause) int { return diagnosis.Compare(a.Cause, b.Cause) })
	return all, nil
}

// diagnoseOlder diagnoses a link of a service whose version reports no causes.
func diagnoseOlder(ctx context.Context, b api.Backend, l api.Link) (_ []model.Cause, err error) {
	f, verdict := diagnosis.Facts{Link: l}, l.SafeToFailOver
	if l.Idle() || l.State == api.LinkStateFailedOver {
		return diagnosis.Diagnose(f), nil
	}
	if f.Lanes, err = b.Lanes(ctx, l.Name); err != nil {
		return nil, err
	}
	if f.Groups, err = b.Groups(ctx, l.Name); err != nil {
		return nil, err
	}
	if verdict.SourceDown != nil && l.Reason != string(model.ReasonSourceReplaced) {
		f.Source = &diagnosis.Outage{Since: verdict.SourceDown.LastSeen}
	}
	if f.Findings = diagnosis.FromTexts("verdict", model.LevelWarning, verdict.Warnings); verdict.Answer == "no" {
		f.Findings = append(f.Findings, diagnosis.FromTexts("verdict", model.LevelUnsafe, verdict.Because)...)
	}
	return diagnosis.Diagnose(f), nil
}

// writeCauses prints every cause in full.
func writeCauses(w io.Writer, causes []linkCause) {
	for _, c := range causes {
		ui.WriteCause(w, c.label(), c.Cause)
		ui.Printf(w, "\n")
	}
}

// fitCauses returns the causes in about that many rows: the worst always in full, then as many as fit, then only headlines. A
// width of 0 wraps no lines.
func fitCauses(causes []linkCause, rows, width int) string {
	const detailLength, headlines, lastRows = 330, 3, 2
	columns := cmp.Or(width, screenColumns)
	var out strings.Builder
	for len(causes) > 0 {
		var block strings.Builder
		c, reserved := causes[0], 0
		if !strings.Contains(c.Detail, " --") { // a part of a command could do harm
			c.Detail = ui.Clip(c.Detail, detailLength)
		}
		writeCauses(ui.WithWidth(&block, width), []linkCause{c})
		if len(causes) > 1 {
			reserved = min(len(causes)-1, headlines) + lastRows
		}
		if out.Len() > 0 && ui.Rows(out.String()+block.String(), columns)+reserved > rows {
			break
		}
		out.WriteString(block.String())
		causes = causes[1:]
	}
	if len(causes) == 0 {
		return out.String()
	}
	room := max(0, rows-ui.Rows(out.String(), columns)-lastRows)
	for _, c := range causes[:min(len(causes), room)] {
		out.WriteString(ui.Clip(ui.CauseHeadline(c.label(), c.Cause), columns) + "\n")
	}
	return out.String() + "--verbose explains " + phrase.GroupedCount(len(causes), "more cause") + "\n\n"
}
