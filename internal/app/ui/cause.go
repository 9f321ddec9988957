package ui

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"lockstep/internal/base/phrase"
	"lockstep/internal/model"
)

// CauseHeadline returns a cause in one line that starts with a label, such as its severity.
func CauseHeadline(label string, c model.Cause) string {
	return label + ": " + Harmless(strings.ReplaceAll(c.Summary, "\n", `\n`))
}

// WriteCause prints a cause. Each command has a line of its own, so that it can be copied. items are listed below the headline.
func WriteCause(w io.Writer, label string, c model.Cause, items ...string) {
	writeHeadline(w, label, c, items)
	f := fields{w, len("  runbook: ")}
	if !c.Since.IsZero() {
		f.text("since:", c.Since.UTC().Format("2006-01-02 15:04:05Z")+" ("+max(0, time.Since(c.Since)).Round(time.Second).String()+" ago)")
	}
	f.text("detail:", c.Detail)
	f.text("cost:", c.Cost)
	f.steps("next:", c.Next, "run:")
	f.runbook("runbook:", c.Runbook)
}

// WriteBrief is WriteCause with only the cost and the remedy. A cause without a command keeps its runbook.
func WriteBrief(w io.Writer, label string, c model.Cause, items ...string) {
	writeHeadline(w, label, c, items)
	f := fields{w, len("  cost: ")}
	f.text("cost:", c.Cost)
	f.steps("fix:", c.Next, "")
	if !slices.ContainsFunc(c.Next, func(s model.NextStep) bool { return s.Command != "" }) && c.Severity == model.SeverityCritical {
		f.text("why:", c.Detail)
		f.runbook("see:", c.Runbook)
	}
}

func writeHeadline(w io.Writer, label string, c model.Cause, items []string) {
	lines := []string{CauseHeadline(label, c)}
	if width := Width(w); width > 0 && length(lines[0]) > width {
		lines = hang("  ", lines[0], width)
		lines[0] = lines[0][2:]
	}
	fmt.Fprintln(w, strings.Join(lines, "\n"))
	for _, item := range items {
		WriteHanging(w, "  - ", Harmless(strings.ReplaceAll(item, "\n", `\n`)))
	}
}

// fields prints the parts of a cause, with their values from one column on.
type fields struct {
	w      io.Writer
	column int
}

func (f fields) text(name, text string) {
	if text != "" {
		WriteHanging(f.w, fmt.Sprintf("%-*s", f.column, "  "+name), strings.ReplaceAll(text, "\n", " "))
	}
}

func (f fields) runbook(name, page string) {
	if page != "" {
		f.text(name, "lockstep runbook "+phrase.ShellWord(page))
	}
}

// steps prints a remedy. bare introduces a command that has no text; without it, the command follows the name.
func (f fields) steps(name string, steps []model.NextStep, bare string) {
	for _, step := range steps {
		command := Harmless(strings.ReplaceAll(step.Command, "\n", `\n`))
		lead := strings.Repeat(" ", f.column+2)
		switch {
		case command == "":
			f.text(name, step.Text)
		case step.Text != "":
			f.text(name, step.Text+":")
		case bare != "":
			f.text(name, bare)
		default:
			lead = fmt.Sprintf("%-*s", f.column, "  "+name)
		}
		if width := Width(f.w); width > 0 && len(lead)+length(command) > width && strings.TrimSpace(lead) == "" {
			lead = CommandIndent
		}
		if command != "" {
			fmt.Fprintln(f.w, lead+command)
		}
		name = ""
	}
}

// Clip shortens text to at most n characters.
func Clip(text string, n int) string {
	if length(text) <= n {
		return text
	}
	return string([]rune(text)[:n-1]) + "…"
}

// Rows returns how many rows text takes on a terminal with that many columns.
func Rows(text string, columns int) (rows int) {
	for line := range strings.Lines(text) {
		rows += max(1, (length(strings.TrimSuffix(line, "\n"))+columns-1)/columns)
	}
	return rows
}
