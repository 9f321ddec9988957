package ui

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
)

// CheckOutput rejects an output format that is not among the allowed ones.
func (tty *Terminal) CheckOutput(allowed ...string) error {
	if slices.Contains(allowed, tty.Output) {
		return nil
	}
	return Usage(fmt.Errorf("-o %s: this command prints %s", tty.Output, strings.Join(allowed, ", ")))
}

// Print writes a command's result: v as JSON, t as a table or as CSV.
func (tty *Terminal) Print(v any, t *Table) error {
	switch tty.Output {
	case "json":
		enc := json.NewEncoder(jsonEscaper{tty.Stdout})
		enc.SetIndent("", "  ")
		return enc.Encode(v)
	case "csv":
		return t.writeCSV(tty.Stdout)
	}
	return t.Write(tty.Stdout)
}

// Cell returns a number's text for people, or in CSV the number itself. Durations are in seconds.
func (tty *Terminal) Cell(text string, n *float64) string {
	if tty.Output == "csv" && text != "-" {
		return Decimal(n)
	}
	return text
}

func (t *Table) writeCSV(w io.Writer) error {
	rows := make([][]string, 1+len(t.Rows))
	for _, heading := range t.Head {
		rows[0] = append(rows[0], strings.ReplaceAll(strings.ToLower(heading), " ", "_"))
	}
	for i, row := range t.Rows {
		for _, text := range row {
			rows[i+1] = append(rows[i+1], spreadsheetText(text))
		}
	}
	return csv.NewWriter(w).WriteAll(rows)
}

var (
	formula = regexp.MustCompile(`^ *[=+@-]`)
	number  = regexp.MustCompile(`^(-|-[0-9]+(\.[0-9]+)?)$`) // "-" is an unknown number
)

// IsFormula reports whether a spreadsheet would execute a cell.
func IsFormula(text string) bool { return formula.MatchString(text) && !number.MatchString(text) }

// spreadsheetText returns a cell that neither a spreadsheet nor a terminal executes: an apostrophe precedes a formula.
func spreadsheetText(text string) string {
	if text = Printable(text); IsFormula(text) {
		return "'" + text
	}
	return text
}

// jsonEscaper escapes the control characters that encoding/json leaves as they are.
type jsonEscaper struct{ w io.Writer }

var upperControls = regexp.MustCompile(`[\x{7f}-\x{9f}]`)

func (e jsonEscaper) Write(doc []byte) (int, error) {
	out := doc
	if bytes.ContainsFunc(doc, func(r rune) bool { return r >= 0x7f && r <= 0x9f }) {
		out = upperControls.ReplaceAllFunc(doc, func(c []byte) []byte { return fmt.Appendf(nil, `\u%04x`, bytes.Runes(c)[0]) })
	}
	_, err := e.w.Write(out)
	return len(doc), err
}
