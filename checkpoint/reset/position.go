package reset

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"lockstep/checkpoint"
)

// Position is one group's committed offset in one partition, as files hold it.
type Position struct {
	Group string
	checkpoint.Key
	Offset   int64   // next to read
	Metadata *string // nil if the file's format has none
	Line     int     // of the file, from 1
	Note     string  // where the offset comes from; shown in the plan
}

// Target returns the request to commit this offset.
func (p Position) Target() Target {
	return Target{Group: p.Group, Key: p.Key, Spec: Spec{Kind: ToOffset, N: p.Offset}, Metadata: p.Metadata, Line: p.Line, Note: p.Note}
}

// Sort orders positions by group, topic and partition.
func Sort(ps []Position) {
	slices.SortFunc(ps, func(a, b Position) int {
		return cmp.Or(cmp.Compare(a.Group, b.Group), a.Key.Compare(b.Key))
	})
}

// Of returns the committed offsets of groups, sorted.
func Of(groups map[string]checkpoint.Group) []Position {
	var out []Position
	for _, g := range groups {
		for k, c := range g.Offsets {
			out = append(out, Position{Group: g.Name, Key: k, Offset: c.Offset, Metadata: &c.Metadata})
		}
	}
	Sort(out)
	return out
}

// groupKey is a partition of a group.
type groupKey struct {
	group string
	key   checkpoint.Key
}

// lineErrorf is fmt.Errorf with the line number as a prefix, unless line is 0.
func lineErrorf(line int, format string, args ...any) error {
	err := fmt.Errorf(format, args...)
	if line == 0 {
		return err
	}
	return fmt.Errorf("line %d: %w", line, err)
}

// quoteShort quotes input for a message, and truncates it if it is long.
func quoteShort(text string) string {
	const longest = 80
	if len(text) > longest {
		text = strings.ToValidUTF8(text[:longest], "") + "…"
	}
	return strconv.Quote(text)
}

func parsePartition(text string) (int32, error) {
	n, err := strconv.ParseInt(text, 10, 32)
	if err != nil || n < 0 {
		return 0, fmt.Errorf("partition %s is not a whole number from 0 to %d", quoteShort(text), math.MaxInt32)
	}
	return int32(n), nil
}

func parseOffset(text string) (int64, error) {
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil || n < 0 {
		return 0, fmt.Errorf("offset %s is not a whole number of 0 or more: write digits only, without separators or an exponent", quoteShort(text))
	}
	return n, nil
}

func isTopicRune(r rune) bool {
	return r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || r == '.' || r == '_' || r == '-'
}

// parseTopic rejects invalid topic names, so that a file of another kind is not taken for CSV.
func parseTopic(text string) (string, error) {
	if text == "" || len(text) > 249 || strings.TrimFunc(text, isTopicRune) != "" {
		return "", fmt.Errorf("%s is not a valid topic name", quoteShort(text))
	}
	return text, nil
}
