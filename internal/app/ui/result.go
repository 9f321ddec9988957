package ui

import (
	"fmt"
	"io"
)

// WriteResult prints a command's outcome. Only next steps follow it.
func WriteResult(w io.Writer, text string) { WriteHanging(w, "result: ", text) }

// WriteNext prints a next step: a text, a line to copy, or both. The line is never wrapped.
func WriteNext(w io.Writer, text, line string) {
	const lead = "next: "
	switch {
	case text == "":
		fmt.Fprintln(w, lead+Printable(line))
	case line == "":
		WriteHanging(w, lead, text)
	default:
		WriteHanging(w, lead, text+":")
		fmt.Fprintf(w, "%*s%s\n", len(lead), "", Printable(line))
	}
}
