// Package phrase writes counts and lists for messages.
package phrase

import (
	"fmt"
	"strings"
)

// plural returns a regular noun in the form that follows the number n.
func plural[N int | int64](n N, noun string) string {
	if n == 1 {
		return noun
	}
	return noun + "s"
}

// Count returns a number with its noun, as "1 lane" or "2 lanes".
func Count[N int | int64](n N, noun string) string { return fmt.Sprintf("%d %s", n, plural(n, noun)) }

// Clauses joins two clauses with a semicolon. Either may be empty.
func Clauses(a, b string) string {
	if a == "" || b == "" {
		return a + b
	}
	return a + "; " + b
}

// List returns the first three names and the number of the others, as "a, b, c and 2 more".
func List(names []string) string { return ListUpTo(3, names) }

// ListUpTo is List with another limit.
func ListUpTo[T string | int32](limit int, items []T) string {
	shown := make([]string, min(limit, len(items)))
	for i := range shown {
		shown[i] = fmt.Sprint(items[i])
	}
	text := strings.Join(shown, ", ")
	if len(items) > limit {
		text += fmt.Sprintf(" and %d more", len(items)-limit)
	}
	return text
}
