package config

import (
	"fmt"

	"lockstep/internal/base/input"
)

// comparedEntries is the longest list that is compared with its compiled form at every use.
const comparedEntries = 64

// sameLongList reports whether a list of more than comparedEntries patterns is the very slice that was compiled. To compare its
// entries for each name would take quadratic time.
func sameLongList[T any](compiled, list []T, patterns int) bool {
	return patterns > comparedEntries && len(list) > 0 && len(compiled) == len(list) && &compiled[0] == &list[0]
}

// compareEntries makes a link forget which slices it has compiled, so that it notices an entry that is changed in a long one.
func (l *Link) compareEntries() {
	l.repartition.texts = nil
	if s := l.selector; s != nil {
		s.include.texts = nil
		s.exclude.texts = nil
		s.renames = nil
	}
	if s := l.ruleSelector; s != nil {
		s.unmasked.texts = nil
		s.rules = nil
	}
}

// patternList is a compiled list of a link, which may get another list afterwards.
type patternList struct {
	input.Patterns
	texts []string
}

func compilePatterns(texts []string) patternList {
	return patternList{input.CompilePatterns(texts), texts}
}

// compiledFrom reports whether p is still the compiled form of a list.
func (p *patternList) compiledFrom(texts []string) bool {
	return sameLongList(p.texts, texts, len(texts)) || p.Are(texts)
}

// compileKey compiles the patterns of a key. The error names the first that is not valid.
func compileKey(key string, texts []string) (input.Patterns, error) {
	p := input.CompilePatterns(texts)
	if text, err := p.Invalid(); err != nil {
		return p, fmt.Errorf("compile %s %q: %w", key, text, err)
	}
	return p, nil
}

// entryPatterns holds the patterns of all entries of a list, such as a link's rules, in their order.
type entryPatterns struct {
	input.Patterns
	entries []int // the entry that each pattern belongs to
}

// flatten returns the patterns of all entries, and the entry of each.
func flatten[T any](list []T, patternsOf func(T) []string) (texts []string, entries []int) {
	for i, entry := range list {
		for _, text := range patternsOf(entry) {
			texts, entries = append(texts, text), append(entries, i)
		}
	}
	return texts, entries
}

func compileEntries[T any](list []T, patternsOf func(T) []string) entryPatterns {
	texts, entries := flatten(list, patternsOf)
	return entryPatterns{input.CompilePatterns(texts), entries}
}

// firstEntry returns the first entry with a pattern that matches a name, or -1.
func (p *entryPatterns) firstEntry(name string) int {
	if i := p.First(name); i >= 0 {
		return p.entries[i]
	}
	return -1
}
