package reset

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf16"

	"lockstep/checkpoint"
	"lockstep/internal/base/input"
	"lockstep/internal/base/xslices"
)

// ErrNotOffsets is returned for other outputs of kafka-consumer-groups.sh than its --describe --offsets.
var ErrNotOffsets = errors.New("it has no offsets: use the output of kafka-consumer-groups.sh --describe (or --describe --offsets)")

const (
	separators = ",;\t|" // in the order in which they are tried
	blanks     = ' '     // as a separator: any run of blanks
)

// table says how the rows of a CSV file or of a printed table are read.
type table struct {
	separator                               byte
	group, topic, partition, offset, logEnd int // columns; -1 for none
	columns                                 int
	hasHeader                               bool
	// topicAt is where the topic starts in a table that is padded with blanks, in UTF-16 units, as Java pads. It marks the end of
	// a group name that contains blanks. 0 in other tables.
	topicAt int
	// lastOptional says that the last column is the client id, which may be empty.
	lastOptional bool
}

// row is one row of a table.
type row struct {
	group          cell
	key            checkpoint.Key
	offset, logEnd int64 // logEnd (0: unknown) serves to warn of a file from another cluster
	noOffset       bool  // the tool shows "-": there is no committed offset
}

// tableOfRow infers the layout of a file without a header from one line. It returns nil if no separator makes the line a valid row.
func tableOfRow(line string) *table {
	for _, separator := range []byte(separators + string(blanks)) {
		t := headerless(line, separator)
		if _, err := t.parseRow(line, true); err == nil {
			return t
		}
	}
	return nil
}

// headerless returns the layout topic,partition,offset if line has three cells, and otherwise group,topic,partition,offset.
func headerless(line string, separator byte) *table {
	cells, _ := splitCells(line, separator) // parseRow reports the error
	if len(withoutEmptyEnd(cells)) == 3 {
		return &table{separator: separator, group: -1, topic: 0, partition: 1, offset: 2, logEnd: -1, columns: 3}
	}
	return &table{separator: separator, group: 0, topic: 1, partition: 2, offset: 3, logEnd: -1, columns: 4}
}

// firstRowError returns why tableOfRow rejected line, assuming that its most frequent separator was meant.
func firstRowError(line string) error {
	separator := slices.MaxFunc([]byte(separators), func(a, b byte) int {
		return cmp.Compare(strings.Count(line, string(a)), strings.Count(line, string(b)))
	})
	if !strings.Contains(line, string(separator)) {
		separator = blanks
		if len(strings.Fields(line)) > 4 {
			return fmt.Errorf("%s is a row without a header above it: the start of the table is cut off", quoteShort(input.Trim(line)))
		}
	}
	_, err := headerless(line, separator).parseRow(line, true)
	return err
}

// tableOfHeader returns the table of which line is the header; nil, nil if it is no header.
func tableOfHeader(line string) (*table, error) {
	if words := strings.Fields(line); len(words) > 2 && words[0] == "GROUP" {
		switch words[1] {
		case "COORDINATOR":
			return nil, fmt.Errorf("this is the output of --describe --state: %w", ErrNotOffsets)
		case "CONSUMER-ID":
			return nil, fmt.Errorf("this is the output of --describe --members: %w", ErrNotOffsets)
		}
	}
	for _, separator := range []byte(separators + string(blanks)) {
		cells, _ := splitCells(line, separator) // no cells, no header
		if names := columnNames(withoutEmptyEnd(cells)); isHeader(names, separator) {
			return newTable(line, separator, names)
		}
	}
	return nil, nil
}

var knownColumns = []string{"group", "topic", "partition", "offset"}

// columnNames returns the names in a header in one spelling.
func columnNames(cells []cell) []string {
	names := make([]string, len(cells))
	for i, c := range cells {
		names[i] = strings.Map(func(r rune) rune {
			if r == '-' || r == '_' || r == '.' || input.IsBlank(r) {
				return -1
			}
			return unicode.ToLower(r)
		}, c.text)
		switch names[i] {
		case "groupid", "groupname", "consumergroup":
			names[i] = "group"
		case "topicname":
			names[i] = "topic"
		case "partitionid":
			names[i] = "partition"
		case "currentoffset", "committedoffset":
			names[i] = "offset"
		}
	}
	return names
}

// isHeader requires two known column names and no number. With blanks as the separator the first name must be known too,
// because a sentence may contain such words.
func isHeader(names []string, separator byte) bool {
	known := xslices.Count(knownColumns, func(name string) bool { return slices.Contains(names, name) })
	return known >= 2 && !slices.ContainsFunc(names, isDigits) && (separator != blanks || slices.Contains(knownColumns, names[0]))
}

func newTable(header string, separator byte, names []string) (*table, error) {
	for _, name := range knownColumns {
		switch i := slices.Index(names, name); {
		case i < 0 && name != "group":
			return nil, fmt.Errorf("the header has no column %q: want topic, partition, and offset or current-offset", name)
		case i >= 0 && slices.Contains(names[i+1:], name):
			return nil, fmt.Errorf("the header has two columns for the %s: remove one", name)
		}
	}
	t := &table{
		separator: separator, columns: len(names), hasHeader: true, lastOptional: names[len(names)-1] == "clientid",
		group: slices.Index(names, "group"), topic: slices.Index(names, "topic"), partition: slices.Index(names, "partition"),
		offset: slices.Index(names, "offset"), logEnd: slices.Index(names, "logendoffset"),
	}
	header = strings.ToLower(plainBlanks(header))
	if separator == blanks && t.group == 0 && t.topic == 1 && strings.Contains(strings.TrimSpace(header), "  ") {
		t.topicAt = strings.Index(header, "topic")
	}
	return t, nil
}

// parseRow reads one line. complete is false for a last line without a line end.
//
// A group name with blanks splits into extra cells. An empty client id can hide one of them, so an invalid row is split again
// by width even if it has the right number of cells.
func (t *table) parseRow(line string, complete bool) (row, error) {
	cells, err := splitCells(line, t.separator)
	if err != nil {
		return row{}, err
	}
	if len(cells) != t.columns {
		if byWidth := t.cellsByWidth(line); byWidth != nil {
			cells = byWidth
		}
		return t.parseCells(cells, complete)
	}
	r, err := t.parseCells(cells, complete)
	if err != nil {
		if byWidth := t.cellsByWidth(line); byWidth != nil {
			return t.parseCells(byWidth, complete)
		}
	}
	return r, err
}

// cellsByWidth splits a row whose topic starts exactly below its header; else it returns nil.
func (t *table) cellsByWidth(line string) []cell {
	if t.topicAt <= 0 {
		return nil
	}
	line = plainBlanks(line)
	units := 0
	for i, r := range line {
		if units == t.topicAt && r != ' ' && line[i-1] == ' ' {
			return append([]cell{{text: strings.TrimSpace(line[:i])}}, splitAtBlanks(line[i:])...)
		}
		units += utf16.RuneLen(r)
	}
	return nil
}

func (t *table) parseCells(cells []cell, complete bool) (r row, err error) {
	if err := t.checkColumns(cells, complete); err != nil {
		return row{}, err
	}
	topic := input.Trim(cells[t.topic].text)
	partition := input.Trim(cells[t.partition].text)
	offset := input.Trim(cells[t.offset].text)
	if t.hasHeader && offset == "-" && (isDigits(partition) || partition == "-") {
		return row{noOffset: true}, nil
	}
	r.key.Topic, err = parseTopic(topic)
	if err != nil {
		return row{}, err
	}
	// Data tools write whole numbers as 120.0. With more zeros, the point may separate thousands.
	r.key.Partition, err = parsePartition(strings.TrimSuffix(partition, ".0"))
	if err != nil {
		return row{}, err
	}
	r.offset, err = parseOffset(strings.TrimSuffix(offset, ".0"))
	if err != nil {
		return row{}, err
	}
	if t.logEnd >= 0 {
		r.logEnd, _ = parseOffset(cells[t.logEnd].text) // 0 for "-"
	}
	if t.group < 0 {
		return r, nil
	}
	r.group = cells[t.group]
	return r, checkGroup(r.group)
}

// checkColumns rejects a row that was cut off or has extra cells, since its offset could be read as another number.
func (t *table) checkColumns(cells []cell, complete bool) error {
	filled := len(withoutEmptyEnd(cells))
	if !t.hasHeader {
		if filled != t.columns {
			return fmt.Errorf("%d columns: want topic,partition,offset or group,topic,partition,offset, the same in all lines", filled)
		}
		return nil
	}
	// Without the column after it, the offset itself may be cut off.
	needed := min(t.columns, 1+max(t.group, t.topic, t.partition, t.offset+1, t.logEnd))
	if !complete {
		needed = t.columns
		if t.lastOptional {
			needed = max(t.columns-1, 1+max(t.group, t.topic, t.partition, t.offset, t.logEnd))
		}
	}
	switch {
	case len(cells) < needed:
		return fmt.Errorf("it has fewer columns than its header (%d of %d): the line is cut off", len(cells), t.columns)
	case filled > t.columns && (t.separator != blanks || t.offset == t.columns-1):
		return fmt.Errorf("it has more columns than its header (%d for %d): write numbers without thousands separators, "+
			"and put a name with a separator in double quotes", filled, t.columns)
	}
	return nil
}

// checkGroup rejects unprintable characters and curly quotes in an unquoted name: they usually come from copy and paste.
func checkGroup(c cell) error {
	for _, r := range c.text {
		if !c.quoted && (!strconv.IsPrint(r) || strings.ContainsRune("“”‘’", r)) {
			return fmt.Errorf("group %s has the character %U: remove it, or put the name in double quotes if it belongs to it", quoteShort(c.text), r)
		}
	}
	return nil
}

func isDigits(s string) bool { return s != "" && strings.Trim(s, "0123456789") == "" }
