package input

import (
	"iter"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"
)

// Patterns is a list of a user's patterns, each of which matches as with CompileWhole. The cost of matching a name does not
// depend on the length of the list, as long as its patterns differ in some text. The zero value matches nothing.
type Patterns struct {
	patterns []pattern
	index    PatternIndex
}

// CompilePatterns compiles a list. A pattern that is not valid matches nothing, and Invalid reports it.
func CompilePatterns(texts []string) Patterns {
	p := Patterns{patterns: make([]pattern, len(texts)), index: NewPatternIndex(texts)}
	for i, text := range texts {
		p.patterns[i] = compilePattern(text)
	}
	return p
}

// Invalid returns the first pattern that is not valid, and why; err is nil if there is none.
func (p *Patterns) Invalid() (text string, err error) {
	if i := slices.IndexFunc(p.patterns, func(o pattern) bool { return o.err != nil }); i >= 0 {
		return p.patterns[i].text, p.patterns[i].err
	}
	return "", nil
}

// Text returns the pattern at a position.
func (p *Patterns) Text(i int) string { return p.patterns[i].text }

// Are reports whether the list was compiled from these texts.
func (p *Patterns) Are(texts []string) bool {
	return slices.EqualFunc(p.patterns, texts, func(o pattern, text string) bool { return o.text == text })
}

// Matching yields the positions of the patterns that match a name, in their order.
func (p *Patterns) Matching(name string) iter.Seq[int] {
	return func(yield func(int) bool) {
		for _, i := range p.index.Candidates(name) {
			if p.patterns[i].matches(name) && !yield(i) {
				return
			}
		}
	}
}

// First returns the position of the first pattern that matches a name, or -1.
func (p *Patterns) First(name string) int {
	for i := range p.Matching(name) {
		return i
	}
	return -1
}

// Matches reports whether any pattern matches a name.
func (p *Patterns) Matches(name string) bool { return p.First(name) >= 0 }

// FirstNames returns for each pattern the first of the names that it matches, or "".
func (p *Patterns) FirstNames(names []string) []string {
	return p.index.firstNames(len(p.patterns), names, func(i int, name string) bool { return p.patterns[i].matches(name) })
}

// CheckPattern returns the error of CompileWhole.
func CheckPattern(text string) error { return compilePattern(text).err }

// pattern has no regexp if it is a plain name, as most of a long list are: a regexp takes kilobytes.
type pattern struct {
	text string
	re   *regexp.Regexp
	err  error
}

// plainName matches a pattern whose only syntax is . and \.
var plainName = regexp.MustCompile(`\A(?:[\w.-]|\\\.)+\z`)

// longestPlainName is far below the size at which package regexp rejects a pattern.
const longestPlainName = 1000

func compilePattern(text string) pattern {
	if len(text) <= longestPlainName && plainName.MatchString(text) {
		return pattern{text: text}
	}
	re, err := CompileWhole(text)
	return pattern{text, re, err}
}

func (p *pattern) matches(name string) bool {
	if p.re != nil || p.err != nil {
		return p.err == nil && p.re.MatchString(name)
	}
	for rest := p.text; rest != ""; rest = rest[1:] {
		r, size := utf8.DecodeRuneInString(name)
		wildcard := rest[0] == '.'
		rest = strings.TrimPrefix(rest, `\`)
		if size == 0 || !wildcard && r != rune(rest[0]) {
			return false
		}
		name = name[size:]
	}
	return name == ""
}
