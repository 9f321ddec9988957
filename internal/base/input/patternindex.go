package input

import (
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// anyRune stands for any character in a fragment.
const anyRune = '.'

// PatternIndex finds the few regular expressions of a list that may match a name, without trying each. It stores one fragment
// of each in a trie: a text that every match contains, apart from case. The zero value is empty.
type PatternIndex struct {
	edges  map[trieEdge]int32 // the node that an edge leads to; the root is 0
	ends   map[int32][]int    // the expressions whose fragment ends at a node
	always []int              // those without a fragment, such as .*
}

type trieEdge struct {
	from int32
	by   rune
}

// NewPatternIndex indexes each expression by the fragment that the fewest others have. It omits those that are not valid.
func NewPatternIndex(exprs []string) PatternIndex {
	x := PatternIndex{edges: map[trieEdge]int32{}, ends: map[int32][]int{}}
	all, uses := make([][]string, len(exprs)), map[string]int{}
	for i, expr := range exprs {
		re, err := syntax.Parse(expr, syntax.Perl)
		if err != nil {
			continue
		}
		all[i] = fragments(re)
		if len(all[i]) == 0 {
			x.always = append(x.always, i)
		}
		for _, fragment := range all[i] {
			uses[fragment]++
		}
	}
	for i, own := range all {
		if len(own) > 0 {
			x.add(slices.MinFunc(own, func(a, b string) int { return uses[a] - uses[b] }), i)
		}
	}
	return x
}

// fragments returns the runs of characters and dots that an expression requires, the longest first.
func fragments(re *syntax.Regexp) (out []string) {
	var text strings.Builder
	writeRequired(&text, re)
	for run := range strings.SplitSeq(text.String(), "\x00") {
		if run = strings.Trim(run, string(anyRune)); run != "" {
			out = append(out, run)
		}
	}
	slices.SortStableFunc(out, func(a, b string) int { return len(b) - len(a) })
	return out
}

// writeRequired writes NUL for each part whose length or text varies.
func writeRequired(text *strings.Builder, re *syntax.Regexp) {
	switch re.Op {
	case syntax.OpLiteral:
		for _, r := range re.Rune {
			text.WriteRune(folded(r))
		}
	case syntax.OpAnyChar, syntax.OpAnyCharNotNL, syntax.OpCharClass:
		text.WriteRune(anyRune)
	case syntax.OpConcat, syntax.OpCapture:
		for _, sub := range re.Sub {
			writeRequired(text, sub)
		}
	default:
		text.WriteByte(0)
	}
}

// folded returns the least character that equals r apart from case.
func folded(r rune) rune {
	if r < utf8.RuneSelf {
		return unicode.ToUpper(r)
	}
	least := r
	for other := unicode.SimpleFold(r); other != r; other = unicode.SimpleFold(other) {
		least = min(least, other)
	}
	return least
}

func (x *PatternIndex) add(fragment string, expr int) {
	var node int32
	for _, r := range fragment {
		edge := trieEdge{node, r}
		if x.edges[edge] == 0 {
			x.edges[edge] = int32(len(x.edges) + 1)
		}
		node = x.edges[edge]
	}
	x.ends[node] = append(x.ends[node], expr)
}

// Candidates returns, in ascending order, the positions of all expressions that match in the name, and of a few others. The
// caller must not change the result.
func (x *PatternIndex) Candidates(name string) []int {
	if len(x.edges) == 0 {
		return x.always
	}
	var found []int
	for start := range name {
		found = x.appendStarting(found, 0, name[start:])
	}
	if found == nil {
		return x.always
	}
	found = append(found, x.always...)
	slices.Sort(found)
	return slices.Compact(found)
}

// appendStarting appends the expressions whose fragment continues from a node as the text starts.
func (x *PatternIndex) appendStarting(found []int, node int32, text string) []int {
	if text == "" {
		return found
	}
	r, size := utf8.DecodeRuneInString(text)
	for _, by := range slices.Compact([]rune{folded(r), anyRune}) {
		if next := x.edges[trieEdge{node, by}]; next != 0 {
			found = x.appendStarting(append(found, x.ends[next]...), next, text[size:])
		}
	}
	return found
}

// firstNames returns for each of n expressions the first name for which matches holds, or "".
func (x *PatternIndex) firstNames(n int, names []string, matches func(expr int, name string) bool) []string {
	first := make([]string, n)
	for _, name := range names {
		for _, i := range x.Candidates(name) {
			if first[i] == "" && matches(i, name) {
				first[i] = name
			}
		}
	}
	return first
}

// FirstMatches returns for each regular expression the first name in which it matches, or "". One that is not valid matches none.
func FirstMatches(exprs, names []string) []string {
	index, compiled := NewPatternIndex(exprs), make([]*regexp.Regexp, len(exprs))
	return index.firstNames(len(exprs), names, func(i int, name string) bool {
		if compiled[i] == nil {
			compiled[i] = regexp.MustCompile(exprs[i]) // the index has parsed it
		}
		return compiled[i].MatchString(name)
	})
}
