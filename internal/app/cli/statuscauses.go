package cli

import (
	"cmp"
	"context"
	"io"
	"slices"
	"strings"
	"time"

	"lockstep/api"
	"lockstep/internal/app/service/diagnosis"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/phrase"
	"lockstep/internal/model"
)

// Status fits a terminal of this size, with one row left for the prompt.
const screenRows, screenColumns = 23, 80

// linkCause is a cause with the name of its link or archive.
type linkCause struct {
	link string
	model.Cause
}

func (c linkCause) label() string { return strings.ToUpper(string(c.Severity)) + " " + c.link }

// causesOf returns the causes of all links and archives, the worst first.
func (a *app) causesOf(ctx context.Context, b api.Backend, status api.Status) (all []linkCause, err error) {
	for _, l := range status.Links {
		if l.Causes == nil {
			l.Causes, err = diagnoseOlder(ctx, b, l)
			if err != nil {
				return nil, err
			}
		}
		for _, c := range a.Addressed(l.Causes...) {
			all = append(all, linkCause{l.Name, c})
		}
	}
	for _, s := range status.Archives {
		for _, c := range diagnosis.Archive(s, time.Now()) {
			all = append(all, linkCause{s.Name, a.Addressed(c)[0]})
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
	f.Lanes, err = b.Lanes(ctx, l.Name)
	if err != nil {
		return nil, err
	}
	f.Groups, err = b.Groups(ctx, l.Name)
	if err != nil {
		return nil, err
	}
	if verdict.SourceDown != nil && l.Reason != string(model.ReasonSourceReplaced) {
		f.Source = &diagnosis.Outage{Since: verdict.SourceDown.LastSeen}
	}
	f.Findings = diagnosis.FromTexts("verdict", model.LevelWarning, verdict.Warnings)
	if verdict.Answer == "no" {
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

// text returns the cause in full. A width of 0 wraps no lines.
func (c linkCause) text(width int) string {
	var out strings.Builder
	writeCauses(ui.WithWidth(&out, width), []linkCause{c})
	return out.String()
}

// shorten clips a long detail, or else drops the last step after the first command. It reports whether it has done either.
func (c *linkCause) shorten() bool {
	const twoLines = 130
	switch clipped := ui.Clip(c.Detail, twoLines); {
	case clipped != c.Detail && !strings.Contains(clipped, " --"): // a part of a command could do harm
		c.Detail = clipped
	case len(c.Next) > 1 && slices.ContainsFunc(c.Next[:len(c.Next)-1], func(s model.NextStep) bool { return s.Command != "" }):
		c.Next = c.Next[:len(c.Next)-1]
	default:
		return false
	}
	return true
}

// fitCauses returns the causes in that many rows: as many as fit in full, then only headlines. The worst one is always printed.
func fitCauses(causes []linkCause, rows, width int) string {
	const headlines, hintRows = 3, 2
	columns := cmp.Or(width, screenColumns)
	out, hint := "", "--verbose shows the rest"
	for ; len(causes) > 0; causes = causes[1:] {
		longer, reserved := out+causes[0].text(width), 0
		if len(causes) > 1 {
			reserved = min(len(causes)-1, headlines) + hintRows
		}
		if ui.Rows(longer, columns)+reserved > rows {
			break
		}
		out = longer
	}
	if len(causes) == 0 {
		return out
	}
	if out == "" {
		worst := causes[0]
		for out = worst.text(width); ui.Rows(out, columns)+hintRows > rows && worst.shorten(); {
			out = worst.text(width)
		}
		causes = causes[1:]
	}
	for ; len(causes) > 0 && ui.Rows(out, columns)+hintRows < rows; causes = causes[1:] {
		out += ui.Clip(ui.CauseHeadline(causes[0].label(), causes[0].Cause), columns) + "\n"
	}
	if len(causes) > 0 {
		hint += ", with " + phrase.GroupedCount(len(causes), "more cause")
	}
	return out + hint + "\n\n"
}
