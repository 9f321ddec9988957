package config

import (
	"fmt"
	"iter"
	"regexp"
	"strings"

	"lockstep/internal/base/input"
	"lockstep/internal/base/xslices"
)

// asWildcards returns for each pattern such as orders* a topic that it would match in a shell, or "".
func asWildcards(patterns, topics []string) []string {
	var exprs []string
	var at []int
	for i, p := range patterns {
		if prefix, star := strings.CutSuffix(p, "*"); star && !strings.HasSuffix(prefix, ".") && legal(prefix) {
			exprs, at = append(exprs, `\A`+regexp.QuoteMeta(prefix)), append(at, i)
		}
	}
	found := make([]string, len(patterns))
	for i, topic := range input.FirstMatches(exprs, topics) {
		found[at[i]] = topic
	}
	return found
}

// nearMisses names, for each pattern that matches nothing, a topic that it would match if it were a little different.
// first has the first match of each pattern, or "".
func nearMisses(patterns, first, topics []string) (hints map[string]string) {
	hints = map[string]string{}
	var open []string
	for i, p := range patterns {
		switch {
		case first[i] != "":
		case listInPattern.MatchString(p):
			hints[p] = "a topic name has no comma or space; " + listHint
		default:
			open = append(open, p)
		}
	}
	try := func(says string, change func(string) string, find func(changed, topics []string) []string) {
		if len(open) == 0 {
			return
		}
		for i, topic := range find(xslices.Map(open, change), topics) {
			if topic != "" && hints[open[i]] == "" {
				hints[open[i]] = fmt.Sprintf(says, topic)
			}
		}
	}
	try("with different capitalization it would match %q", func(p string) string { return `(?is)\A(?:` + p + `)\z` }, input.FirstMatches)
	try("without its backslashes it would match %q", func(p string) string { return `(?s)\A(?:` + strings.ReplaceAll(p, `\`, "") + `)\z` }, input.FirstMatches)
	try("patterns match whole names: with .* around it, it would match %q", func(p string) string { return `(?s)` + strings.Trim(p, "^$") }, input.FirstMatches)
	try("there is a topic %q", strings.NewReplacer(`\`, "", "^", "", "$", "").Replace, firstNextTo)
	return hints
}

// firstNextTo returns for each name the first topic that is next to it, or "". Two such names have a shortening in common.
func firstNextTo(names, topics []string) []string {
	byShortening := map[string][]int{}
	for i, name := range names {
		if len(name) > MaxTopicName+1 {
			continue
		}
		for short := range shortenings(name) {
			byShortening[string(short)] = append(byShortening[string(short)], i)
		}
	}
	first := make([]string, len(names))
	for _, topic := range topics {
		for short := range shortenings(topic) {
			for _, i := range byShortening[string(short)] {
				if first[i] == "" && nextTo(names[i], topic) {
					first[i] = topic
				}
			}
		}
	}
	return first
}

// shortenings yields a name, and the name without each of its letters. Each is valid until the next.
func shortenings(name string) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		short := []byte(name)
		for i := 0; yield(short) && i < len(name); i++ {
			short = append(append(short[:0], name[:i]...), name[i+1:]...)
		}
	}
}

// nextTo reports whether one letter more, less or another makes two names the same.
func nextTo(a, b string) bool {
	if len(a) > len(b) {
		a, b = b, a
	}
	if len(b)-len(a) > 1 || a == b {
		return false
	}
	i := 0
	for i < len(a) && a[i] == b[i] {
		i++
	}
	if len(a) == len(b) {
		return i == len(a) || a[i+1:] == b[i+1:]
	}
	return a[i:] == b[i+1:]
}
