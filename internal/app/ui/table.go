package ui

import (
	"bufio"
	"cmp"
	"io"
	"slices"
	"strings"
)

// Table is a command's result in rows, for people and for CSV. Cells hold whole values: Write lays them out. The last cell of a
// row that is shorter than Head spans the remaining columns.
type Table struct {
	Head []string
	Rows [][]string
	// Labels replace headings for people. CSV keeps those of Head.
	Labels map[string]string
	// CSVOnly is the number of last columns that only CSV has. They say what people read in another cell, such as the > of a lower bound.
	CSVOnly int
}

// Add adds a row.
func (t *Table) Add(cells ...string) { t.Rows = append(t.Rows, cells) }

func (t *Table) forPeople() *Table {
	if t.CSVOnly == 0 {
		return t
	}
	shown := &Table{Head: t.Head[:len(t.Head)-t.CSVOnly], Labels: t.Labels}
	for _, row := range t.Rows {
		shown.Add(row[:min(len(row), len(shown.Head))]...)
	}
	return shown
}

const (
	minText   = 28 // sentences are wrapped to this width before other columns get narrower
	rowIndent = 4  // of a last cell that is printed below its row
)

// Write prints the table with aligned columns. In a pipe each row is one line. On a terminal sentences are wrapped; a name
// that is too wide for its column stays whole, and the row continues on the next line.
func (t *Table) Write(w io.Writer) error {
	t = t.forPeople()
	head := make([]string, len(t.Head))
	for i, h := range t.Head {
		head[i] = cmp.Or(t.Labels[h], h)
	}
	rows := slices.Concat([][]string{head}, t.Rows)
	l := layout{limit: Width(w), gap: 2, widths: make([]int, len(t.Head)), text: make([]bool, len(t.Head))}
	for i, row := range rows {
		rows[i] = make([]string, len(row))
		for j, cell := range row {
			cell = Printable(cell)
			rows[i][j] = cell
			if j < len(row)-1 || len(row) == len(t.Head) {
				l.widths[j] = max(l.widths[j], length(cell))
				l.text[j] = l.text[j] || i > 0 && length(cell) > minText && strings.Contains(cell, " ")
			}
		}
	}
	if l.limit > 0 {
		l.fit(head)
	}
	out := bufio.NewWriter(w)
	for _, row := range rows {
		for _, line := range l.lines(row) {
			_, _ = out.WriteString(strings.TrimRight(line, " ") + "\n") // Flush returns the error
		}
	}
	return out.Flush()
}

// layout holds the widths of a table's columns.
type layout struct {
	limit  int // of a line; 0: none
	gap    int // blanks between columns
	widths []int
	text   []bool // the column holds sentences
}

// start returns the position at which a column starts.
func (l *layout) start(column int) (x int) {
	for _, w := range l.widths[:column] {
		x += w + l.gap
	}
	return x
}

// fit narrows columns until they fit: first sentences, then a last column of sentences, which moves below its rows, then the gaps
// if that is enough, then any column.
func (l *layout) fit(head []string) {
	last := len(head) - 1
	l.narrow(func(j int) bool { return l.text[j] && l.widths[j] > minText })
	l.narrow(func(j int) bool { return j == last && l.text[j] && l.widths[j] > length(head[j]) })
	if over := l.start(last) + l.widths[last] - l.limit; over > 0 && over <= last {
		l.gap = 1
	}
	l.narrow(func(j int) bool { return l.widths[j] > length(head[j]) })
}

// narrow takes one character from the widest eligible column, until the table fits or none is eligible.
func (l *layout) narrow(eligible func(column int) bool) {
	for l.start(len(l.widths))-l.gap > l.limit {
		widest := -1
		for j, w := range l.widths {
			if eligible(j) && (widest < 0 || w > l.widths[widest]) {
				widest = j
			}
		}
		if widest < 0 {
			return
		}
		l.widths[widest]--
	}
}

// lines returns the lines of one row.
func (l *layout) lines(row []string) (out []string) {
	cells, height := make([][]string, len(row)), 1
	var below []string
	for j, cell := range row {
		width := l.widths[j]
		if j == len(row)-1 {
			width = l.limit - l.start(j)
		}
		if l.limit == 0 || length(cell) <= width {
			cells[j] = []string{cell}
			continue
		}
		lines := Wrap(cell, width)
		if j == len(row)-1 && (width < minText || slices.ContainsFunc(lines, func(s string) bool { return length(s) > width })) {
			below = hang(strings.Repeat(" ", rowIndent), cell, l.limit)
			continue
		}
		cells[j], height = lines, max(height, len(lines))
	}
	for i := range height {
		out = append(out, l.place(cells, i)...)
	}
	return append(out, below...)
}

// place aligns line i of each cell. After a value that is wider than its column it starts a new line.
func (l *layout) place(cells [][]string, i int) (out []string) {
	line := ""
	for j, lines := range cells {
		if i >= len(lines) || lines[i] == "" {
			continue
		}
		x := l.start(j)
		if l.limit > 0 {
			x = max(0, min(x, l.limit-length(lines[i])))
		}
		if line != "" && length(line)+l.gap > x {
			out, line = append(out, line), ""
		}
		line += strings.Repeat(" ", x-length(line)) + lines[i]
		for l.limit > 0 && length(line) > l.limit && !strings.Contains(line, " ") { // a name wider than the terminal
			out, line = append(out, string([]rune(line)[:l.limit])), string([]rune(line)[l.limit:])
		}
	}
	return append(out, line)
}
