package reset

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode"

	"lockstep/internal/base/input"
)

// cell is one value of a row. encoding/csv does not report whether it was quoted, which decides whether blanks belong to a name.
type cell struct {
	text   string
	quoted bool
}

// splitCells splits a line as RFC 4180 says, and removes blanks of any kind around the cells. With blanks as the separator,
// quotes have no meaning.
func splitCells(line string, separator byte) ([]cell, error) {
	if separator == blanks {
		return splitAtBlanks(plainBlanks(line)), nil
	}
	cells := make([]cell, 0, 4)
	for more := true; more; {
		var c cell
		var rest string
		line = strings.TrimLeftFunc(line, func(r rune) bool { return input.IsBlank(r) && r != rune(separator) })
		if strings.HasPrefix(line, `"`) {
			var closed bool
			c.text, line, closed = cutQuoted(line)
			if !closed {
				return nil, errors.New("a quote is not closed: the line is cut off, or a cell has a line break")
			}
			c.quoted = true
		}
		rest, line, more = strings.Cut(line, string(separator))
		switch rest = input.Trim(rest); {
		case c.quoted && rest != "", strings.Contains(rest, `"`):
			return nil, errors.New(`a quote is in the middle of a cell: put the whole cell in quotes, and write the quote as ""`)
		case !c.quoted:
			c.text = rest
		}
		cells = append(cells, c)
	}
	return cells, nil
}

// cutQuoted returns the content of the quoted cell that starts line, and the rest of the line.
func cutQuoted(line string) (content, rest string, closed bool) {
	for i := 1; i < len(line); i++ {
		switch {
		case strings.HasPrefix(line[i:], `""`):
			i++
		case line[i] == '"':
			return strings.ReplaceAll(line[1:i], `""`, `"`), line[i+1:], true
		}
	}
	return "", "", false
}

func splitAtBlanks(line string) []cell {
	cells := make([]cell, 0, 10)
	for word := range strings.FieldsSeq(line) {
		cells = append(cells, cell{text: word})
	}
	return cells
}

// plainBlanks replaces each blank by a space, and removes those without a width, so that columns stay aligned.
func plainBlanks(line string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case unicode.IsSpace(r):
			return ' '
		case r > unicode.MaxASCII && input.IsBlank(r):
			return -1
		}
		return r
	}, line)
}

// withoutEmptyEnd removes the empty columns that spreadsheets save after the last one.
func withoutEmptyEnd(cells []cell) []cell {
	for len(cells) > 0 && cells[len(cells)-1].text == "" {
		cells = cells[:len(cells)-1]
	}
	return cells
}

// WriteCSV writes offsets as kafka-consumer-groups.sh reads them with --from-file: three columns if alone is set, for a single
// group, else four with the group first; no header and no metadata. It writes names unchanged, even those that a spreadsheet
// would take for a formula.
func WriteCSV(w io.Writer, ps []Position, alone bool) error {
	for _, p := range ps {
		if !alone && strings.ContainsAny(p.Group, "\r\n\x00") {
			return fmt.Errorf("group %q has a line break or a NUL in its name, which CSV cannot hold: export it alone, or as JSON", p.Group)
		}
	}
	out := bufio.NewWriter(w) // Flush returns the first error
	for _, p := range ps {
		if !alone {
			fmt.Fprintf(out, "%s,", quoteGroup(p.Group))
		}
		fmt.Fprintf(out, "%s,%d,%d\n", p.Topic, p.Partition, p.Offset)
	}
	return out.Flush()
}

// quoteGroup quotes every name that is not a plain word, so that it is not read as a comment and loses no blank.
func quoteGroup(name string) string {
	if name != "" && strings.TrimFunc(name, isTopicRune) == "" {
		return name
	}
	return `"` + strings.ReplaceAll(name, `"`, `""`) + `"`
}
