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

// Print writes an answer: v as JSON, t as a table or as CSV.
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

func (t *Table) writeCSV(w io.Writer) error {
	cw := csv.NewWriter(w)
	if err := cw.Write(lower(t.Head)); err != nil {
		return err
	}
	for _, row := range t.Rows {
		cells := make([]string, len(row))
		for i, text := range row {
			cells[i] = spreadsheetText(text)
		}
		if err := cw.Write(cells); err != nil {
			return err
		}
	}
	cw.Flush()
	return cw.Error()
}

var (
	formula = regexp.MustCompile(`^ *[=+@-]`)
	number  = regexp.MustCompile(`^(-|-[0-9]+(\.[0-9]+)?)$`) // "-" is an unknown number
)

// spreadsheetText returns a cell that neither a spreadsheet nor a terminal executes: an apostrophe precedes a formula.
func spreadsheetText(text string) string {
	if text = Printable(text); formula.MatchString(text) && !number.MatchString(text) {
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

func lower(head []string) []string {
	out := make([]string, len(head))
	for i, h := range head {
		out[i] = strings.ReplaceAll(strings.ToLower(h), " ", "_")
	}
	return out
}
