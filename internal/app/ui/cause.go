package ui

import (
	"fmt"
	"io"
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
	const column = 11
	width := Width(w)
	lines := []string{CauseHeadline(label, c)}
	if width > 0 && length(lines[0]) > width {
		lines = hang("  ", lines[0], width)
		lines[0] = lines[0][2:]
	}
	fmt.Fprintln(w, strings.Join(lines, "\n"))
	for _, item := range items {
		WriteHanging(w, "  - ", Harmless(strings.ReplaceAll(item, "\n", `\n`)))
	}
	field := func(name, text string) {
		if text != "" {
			WriteHanging(w, fmt.Sprintf("%-*s", column, "  "+name), strings.ReplaceAll(text, "\n", " "))
		}
	}
	if !c.Since.IsZero() {
		field("since:", c.Since.UTC().Format("2006-01-02 15:04:05Z")+" ("+max(0, time.Since(c.Since)).Round(time.Second).String()+" ago)")
	}
	field("detail:", c.Detail)
	field("cost:", c.Cost)
	name := "next:"
	for _, step := range c.Next {
		switch {
		case step.Command == "":
			field(name, step.Text)
		case step.Text == "":
			field(name, "run:")
		default:
			field(name, step.Text+":")
		}
		if name = ""; step.Command != "" {
			command, indent := Harmless(strings.ReplaceAll(step.Command, "\n", `\n`)), column+2
			if width > 0 && indent+length(command) > width {
				indent = 4
			}
			fmt.Fprintln(w, strings.Repeat(" ", indent)+command)
		}
	}
	if c.Runbook != "" {
		field("runbook:", "lockstep runbook "+phrase.ShellWord(c.Runbook))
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
