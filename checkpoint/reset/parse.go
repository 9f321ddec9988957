package reset

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"lockstep/checkpoint"
	"lockstep/internal/base/input"
	"lockstep/internal/base/xslices"
)

// The limits of a file. input.MaxOffsets also limits its size in bytes.
const (
	maxOffsets  = 2_000_000
	maxLines    = 5 * maxOffsets // --describe prints five lines for a group with one offset
	maxLine     = 128 << 10      // a group's name has at most 32 KiB
	maxWarnings = 10
)

// ErrNoGroup is returned for a file that names no group, when none was given.
var ErrNoGroup = errors.New("the file has no group column: name the group with --group")

var errNoOffsets = errors.New("it has no offsets: want lines of [group,]topic,partition,offset, the output of " +
	"kafka-consumer-groups.sh --describe, or a JSON export; check the command that produced it")

// File is a parsed file of committed offsets, with any details that it has about their cluster.
type File struct {
	Positions []Position
	Origin    Origin                   // JSON only
	LogEnds   map[checkpoint.Key]int64 // the LOG-END-OFFSET column of --describe
	Warnings  []string                 // lines that were skipped and may have been meant as offsets
}

// Parse reads committed offsets from a file in one of these forms: our JSON; the CSV of kafka-consumer-groups.sh, with three
// columns (topic,partition,offset) or four (the group first); a table with a header, such as that tool prints with --describe.
// It accepts them as people save and paste them: in any Unicode encoding, with any common separator, and with empty rows,
// comments, prompts and log lines. group is needed if the group column is missing or empty; if it is set, other groups are skipped.
//
// Errors name the line. A partition that a group has twice is an error, unless both lines agree.
func Parse(text []byte, group string) ([]Position, error) {
	f, err := ParseFile(text, group)
	return f.Positions, err
}

// ParseFile is like Parse, but also returns the origin, log end offsets and warnings.
func ParseFile(text []byte, group string) (File, error) {
	p := &parser{group: group, needsGroup: true}
	f, err := p.parse(text)
	if err == nil {
		err = p.resolveEmptyGroups(&f)
	}
	if err != nil {
		return File{}, err
	}
	if group != "" {
		all := len(f.Positions)
		f.Positions = slices.DeleteFunc(f.Positions, func(pos Position) bool { return pos.Group != group })
		if len(f.Positions) == 0 {
			return File{}, fmt.Errorf("it has no offset of group %q, but %d of other groups", group, all)
		}
	}
	f.Positions, err = distinct(f.Positions)
	return f, err
}

// resolveEmptyGroups interprets empty cells in the group column. If all are empty, they stand for p.group, if that is set.
// Otherwise they stand for the group named "", as in old exports. Those have no header, so a wholly empty column under one is
// an error.
func (p *parser) resolveEmptyGroups(f *File) error {
	switch all := p.emptyGroups == len(f.Positions); {
	case p.emptyGroups == 0:
	case all && p.group != "":
		for i := range f.Positions {
			f.Positions[i].Group = p.group
		}
	case all && p.table.hasHeader:
		return lineErrorf(p.firstEmpty, `the group column is empty: fill it in, or name the group with --group; "" is the group without a name`)
	case all:
		f.Warnings = append(f.Warnings, fmt.Sprintf("line %d has an empty group, which is read as the group without a name; --group names another", p.firstEmpty))
	default:
		f.Warnings = append(f.Warnings, fmt.Sprintf("line %d has an empty group, which is read as the group without a name; fill it in if you mean another", p.firstEmpty))
	}
	return nil
}

// ParseRows is ParseFile for offsets that will not be committed: it needs no group, and a partition may occur many times.
func ParseRows(text []byte) (File, error) { return new(parser).parse(text) }

// distinct removes duplicates and rejects contradictions.
func distinct(ps []Position) ([]Position, error) {
	seen := make(map[groupKey]int, len(ps)) // index in out
	out := ps[:0]
	for _, p := range ps {
		i, ok := seen[groupKey{p.Group, p.Key}]
		if !ok {
			seen[groupKey{p.Group, p.Key}] = len(out)
			out = append(out, p)
		} else if was := out[i]; was.Offset != p.Offset || xslices.ValueOr(was.Metadata, "") != xslices.ValueOr(p.Metadata, "") {
			if p.Group == "" {
				return nil, lineErrorf(p.Line, "the group is empty here and in line %d, and both lines have %s: fill in the groups", was.Line, p.Key)
			}
			return nil, lineErrorf(p.Line, "%s of group %q is there twice, at %d and at %d (line %d)", p.Key, p.Group, p.Offset, was.Offset, was.Line)
		}
	}
	return out, nil
}

// parser reads one file.
type parser struct {
	group      string // of rows that name none
	needsGroup bool   // a file without a group column is an error unless group is set

	file  File
	table *table            // nil above the first header or row
	names map[string]string // one copy of each name, so that the result does not keep the whole text in memory

	emptyGroups, firstEmpty int // the number of rows whose group is empty and not quoted, and the line of the first
}

func (p *parser) parse(data []byte) (File, error) {
	if len(data) > input.MaxOffsets {
		return File{}, &input.TooLargeError{Limit: input.MaxOffsets}
	}
	text, err := input.Text(data)
	if err != nil {
		return File{}, err
	}
	p.file.LogEnds = map[checkpoint.Key]int64{}
	p.names = map[string]string{}
	if err := p.parseLines(text); err != nil {
		return File{}, err
	}
	if len(p.file.Positions) == 0 {
		return File{}, errNoOffsets
	}
	return p.file, nil
}

func (p *parser) parseLines(text string) error {
	n, start := 0, 0
	for line := range strings.Lines(text) {
		n++
		if n > maxLines {
			return fmt.Errorf("it has more than the limit of %d lines: split it", maxLines)
		}
		if p.table == nil && startsJSON(line) {
			return p.parseJSON(text[start:], n)
		}
		start += len(line)
		if err := p.parseLine(n, line); err != nil {
			return lineErrorf(n, "%w", err)
		}
	}
	return nil
}

// startsJSON reports whether line opens a JSON export, rather than being a row whose group name starts with a brace.
func startsJSON(line string) bool {
	if !strings.HasPrefix(input.Trim(line), "{") {
		return false
	}
	return len(line) > maxLine || tableOfRow(line) == nil
}

// parseLine reads line n. raw includes the line end, if there is one.
func (p *parser) parseLine(n int, raw string) error {
	if len(raw) > maxLine {
		return fmt.Errorf("it is longer than the limit of %d KiB", maxLine>>10)
	}
	line, complete := strings.CutSuffix(raw, "\n")
	line = unwrapCell(withoutColors(line))
	trimmed := input.Trim(line)
	if isFiller(trimmed) {
		return nil
	}
	if strings.HasPrefix(trimmed, "#") || strings.HasPrefix(trimmed, "$ ") {
		if p.isRow(trimmed) || p.isRow(trimmed[1:]) {
			p.warn("line %d starts with %c and was skipped; if that is part of a group's name, put the name in double quotes", n, trimmed[0])
		}
		return nil
	}
	if p.table == nil {
		p.table = tableOfRow(line)
	}
	var rowErr error
	if p.table != nil {
		var r row
		if r, rowErr = p.table.parseRow(line, complete); rowErr == nil {
			return p.addRow(r, n)
		}
	}
	if t, err := tableOfHeader(line); t != nil || err != nil {
		p.table = t
		return err
	}
	switch {
	case isTerminalOutput(trimmed):
	case rowErr != nil:
		return rowErr
	case looksLikeRow(line):
		return firstRowError(line)
	default:
		p.warn("line %d is neither a header nor a row of offsets, and was skipped", n)
	}
	return nil
}

func (p *parser) isRow(line string) bool {
	if p.table == nil {
		return tableOfRow(line) != nil
	}
	_, err := p.table.parseRow(line, true)
	return err == nil
}

func (p *parser) warn(format string, args ...any) {
	switch n := len(p.file.Warnings); {
	case n < maxWarnings:
		p.file.Warnings = append(p.file.Warnings, fmt.Sprintf(format, args...))
	case n == maxWarnings:
		p.file.Warnings = append(p.file.Warnings, "more lines were skipped")
	}
}

func (p *parser) addRow(r row, line int) error {
	if r.noOffset {
		return nil
	}
	group := r.group.text
	before := p.file.Positions
	switch {
	case p.table.group < 0 && p.group == "" && p.needsGroup:
		return ErrNoGroup
	case p.table.group < 0:
		group = p.group
	case group == "" && !r.group.quoted && len(before) > 0 && before[len(before)-1].Group != "":
		// An export is sorted, so the group without a name comes first. Later, an empty cell may mean "as above".
		return errors.New(`the group is missing: fill it in, or write "" for the group without a name`)
	case group == "" && !r.group.quoted:
		p.emptyGroups++
		p.firstEmpty = cmp.Or(p.firstEmpty, line)
	}
	if err := p.add(Position{Group: group, Key: r.key, Offset: r.offset, Line: line}); err != nil {
		return err
	}
	if key := p.file.Positions[len(before)].Key; r.logEnd > p.file.LogEnds[key] {
		p.file.LogEnds[key] = r.logEnd
	}
	return nil
}

func (p *parser) add(pos Position) error {
	if len(p.file.Positions) == maxOffsets {
		return fmt.Errorf("the file has more than the limit of %d offsets: split it", maxOffsets)
	}
	pos.Group, pos.Topic = p.intern(pos.Group), p.intern(pos.Topic)
	p.file.Positions = append(p.file.Positions, pos)
	return nil
}

func (p *parser) intern(name string) string {
	kept, ok := p.names[name]
	if !ok {
		kept = strings.Clone(name)
		p.names[kept] = kept
	}
	return kept
}

var (
	colorCode = regexp.MustCompile(`\x1b\[[0-9;?]*[A-Za-z]`)
	// promptOrNotice matches a shell prompt, a log line of Kafka's tools, and the notices that those and kubectl print between tables.
	promptOrNotice = regexp.MustCompile(`^(?:(?:[%+❯➜]|[^,;\t"]{0,80}[$#]|\S+@\S+ \S+ %)(?: |$)|(?:PS |[A-Z]:\\)[^>]*>|` +
		`\[\d{4}-\d\d-\d\d |Consumer group '|Defaulted container |Picked up \w*JAVA|SLF4J)`)
	// logLine matches other log lines. A group's name may start like one.
	logLine = regexp.MustCompile(`^(?:\[?(?:WARN|WARNING|Warning|Note|INFO|DEBUG)[\]: ]|(?:time=)?(?:\d{4}-\d\d-\d\d[T ])?\d\d:\d\d:\d\d)`)
	// twoNumbers matches a partition and an offset between blanks.
	twoNumbers = regexp.MustCompile(`\s\d+\s+(?:\d+|-)(?:\s|$)`)
)

// withoutColors removes terminal colour codes, except between quotes, where they are part of a name.
func withoutColors(line string) string {
	if !strings.Contains(line, "\x1b[") {
		return line
	}
	parts := strings.Split(line, `"`)
	for i := 0; i < len(parts); i += 2 {
		parts[i] = colorCode.ReplaceAllString(parts[i], "")
	}
	return strings.Join(parts, `"`)
}

// unwrapCell unquotes a row that was saved as a single cell, as a spreadsheet does when it expects another separator.
func unwrapCell(line string) string {
	if strings.HasPrefix(line, `"`) && strings.HasSuffix(line, `"`) {
		if cells, err := splitCells(line, ','); err == nil && len(cells) == 1 {
			return cells[0].text
		}
	}
	return line
}

// isFiller recognises empty rows, the rules of drawn tables, code fences and Excel's hint at the separator.
func isFiller(trimmed string) bool {
	content := strings.TrimFunc(trimmed, func(r rune) bool { return input.IsBlank(r) || strings.ContainsRune(`,;|"-=+:`, r) })
	return content == "" || strings.HasPrefix(trimmed, "```") || content == "sep"
}

func isTerminalOutput(trimmed string) bool {
	return promptOrNotice.MatchString(trimmed) || logLine.MatchString(trimmed) && !looksLikeRow(trimmed)
}

// looksLikeRow reports whether a line that is no valid row was probably meant as one, so that skipping it would lose an offset.
func looksLikeRow(line string) bool {
	cells := strings.FieldsFunc(line, func(r rune) bool { return strings.ContainsRune(separators, r) })
	words := 0
	for _, c := range cells {
		c = strings.Trim(input.Trim(c), `"`)
		if isDigits(c) && len(cells) > 1 {
			return true
		}
		if c != "" && !strings.Contains(c, " ") {
			words++
		}
	}
	return words >= 3 || twoNumbers.MatchString(plainBlanks(line))
}
