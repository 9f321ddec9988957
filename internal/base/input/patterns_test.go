package input

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

func joinedFrom(parts ...string) *rapid.Generator[string] {
	return rapid.Map(rapid.SliceOfN(rapid.SampledFrom(parts), 1, 4), func(drawn []string) string { return strings.Join(drawn, "") })
}

func TestPatterns_MatchAsTheirRegexpsDo(t *testing.T) {
	t.Parallel()
	pattern := joinedFrom("a", "b", "k", "A", "-", ".", `\.`, ".*", "*", "?", "|", "(a|bk)", "(ab)", "[ab]", "[kK]", "(?i)", "^", "$", `\b`, `\Q`, "é", `\x00`, `\x{fffd}`, "a{2}", ")")
	name := joinedFrom("a", "b", "k", "A", "K", "\u212a", "-", ".", "é", "É", "\n", "\x00", "\xff")
	rapid.Check(t, func(t *rapid.T) {
		texts, names := rapid.SliceOfN(pattern, 0, 30).Draw(t, "patterns"), rapid.SliceOfN(name, 50, 50).Draw(t, "names")
		p := CompilePatterns(texts)
		matching := map[string][]int{}
		first, anywhere := make([]string, len(texts)), make([]string, len(texts))
		names = slices.Compact(slices.Sorted(slices.Values(names)))
		for i, text := range texts {
			whole, err := CompileWhole(text)
			if (err == nil) != (CheckPattern(text) == nil) {
				t.Fatalf("%q: %v, but CheckPattern gives %v", text, err, CheckPattern(text))
			}
			part, _ := regexp.Compile(text)
			for _, name := range slices.Backward(names) {
				if whole != nil && whole.MatchString(name) {
					matching[name], first[i] = append(matching[name], i), name
				}
				if part != nil && part.MatchString(name) {
					anywhere[i] = name
				}
			}
		}
		for _, name := range names {
			if got := slices.Collect(p.Matching(name)); !slices.Equal(got, matching[name]) {
				t.Fatalf("%q matches %v, want %v", name, got, matching[name])
			}
		}
		if got := p.FirstNames(names); !slices.Equal(got, first) {
			t.Fatalf("FirstNames = %q, want %q", got, first)
		}
		if got := FirstMatches(texts, names); !slices.Equal(got, anywhere) {
			t.Fatalf("FirstMatches = %q, want %q", got, anywhere)
		}
	})
}

func TestPatternIndex_TriesAFewOfALongList(t *testing.T) {
	t.Parallel()
	const n = 2000
	for _, form := range []string{"shop.t-%d", `shop\.t-%d`, `shop\.t-%d.*`, ".*-%d", `shop\..*-%d`, "(?i)SHOP.T-%d", "(shop|store).[a-z]-%d(-dlq)?"} {
		exprs, tried := make([]string, n), 0
		for i := range exprs {
			exprs[i] = fmt.Sprintf(form, i)
		}
		index := NewPatternIndex(exprs)
		for i := range exprs {
			tried += len(index.Candidates(fmt.Sprintf("shop.t-%d", i)))
		}
		if tried < n || tried > 4*n {
			t.Errorf("%s: %d patterns are tried for %d names", form, tried, n)
		}
	}
}
