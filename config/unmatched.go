package config

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"lockstep/internal/base/phrase"
)

// Unmatched is a pattern of topics.include that selects nothing.
type Unmatched struct {
	Pattern string
	// Hint says what is near: topics that the pattern nearly matches; "" where nothing is.
	Hint string
}

// String returns the finding as one sentence.
func (u Unmatched) String() string {
	return strings.TrimSuffix(fmt.Sprintf("topics.include %q matches no topic: %s", u.Pattern, u.Hint), ": ")
}

// Unmatched returns the patterns of topics.include that match none of the source's topics, with what they may have been
// meant for. A name that is spelt out and not there is one too.
func (l Link) Unmatched(topics []string) (out []Unmatched) {
	s, err := l.patterns()
	if err != nil {
		return nil
	}
	topics = l.originals(topics)
	for i, re := range s.includes {
		if !slices.ContainsFunc(topics, re.MatchString) {
			out = append(out, Unmatched{s.include[i], nearMiss(s.include[i], topics)})
		}
	}
	return out
}

// originals returns the names that the link's patterns are matched against.
func (l Link) originals(topics []string) (names []string) {
	if l.forward == nil {
		return topics
	}
	for _, t := range topics {
		if name, ok := l.forward.SourceTopic(t); ok {
			names = append(names, name)
		}
	}
	return names
}

// SelectionWarnings returns what else suggests that the link's patterns do not select the source's topics as they were meant
// to, each as one sentence with its cause.
func (l Link) SelectionWarnings(topics []string) (out []string) {
	s, err := l.patterns()
	if err != nil {
		return nil
	}
	if out = l.mistakes(); l.forward != nil {
		return out // its patterns are for the names on the forward link's source, and are checked there
	}
	var copied, notIncluded []string
	empty := "check topics.include, and that the user may describe the source's topics"
	for _, t := range topics {
		switch by, why := l.Excludes(t); {
		case by == NotExcluded:
			copied = append(copied, t)
		case by == ExcludedInternal:
		case slices.ContainsFunc(s.includes, func(re *regexp.Regexp) bool { return re.MatchString(t) }):
			empty = fmt.Sprintf("%q is excluded because %s", t, why)
		default:
			notIncluded = append(notIncluded, t)
		}
	}
	for _, p := range s.include {
		if t := asWildcard(p, notIncluded); t != "" {
			out = append(out, fmt.Sprintf("topics.include %q does not match topic %q, which is not copied: %s", p, t, starHint))
		}
	}
	for i, p := range s.exclude {
		if separatorStar.MatchString(p) || listInPattern.MatchString(p) {
			continue // mistakes has named it
		}
		if t := asWildcard(p, copied); t != "" {
			out = append(out, fmt.Sprintf("topics.exclude %q does not match topic %q, which is copied: %s", p, t, starHint))
			continue
		}
		if slices.ContainsFunc(topics, s.excludes[i].MatchString) {
			continue
		}
		if hint := nearMiss(p, copied); hint != "" {
			out = append(out, fmt.Sprintf("topics.exclude %q matches no topic: %s", p, hint))
		}
	}
	if names := l.WithoutRule(topics); len(names) > 0 {
		out = append(out, "not copied, because neither a rule nor unmasked matches: "+phrase.ListUpTo(10, names))
	}
	out = append(out, l.RuleWarnings(topics)...)
	if len(copied) == 0 {
		out = append(out, "no topic is selected: "+empty)
	}
	return out
}

// asWildcard returns a topic that a pattern such as orders* would match in a shell; "" if there is none.
func asWildcard(pattern string, topics []string) string {
	prefix, star := strings.CutSuffix(pattern, "*")
	if !star || strings.HasSuffix(prefix, ".") || !legal(prefix) {
		return ""
	}
	if i := slices.IndexFunc(topics, func(t string) bool { return strings.HasPrefix(t, prefix) }); i >= 0 {
		return topics[i]
	}
	return ""
}

// nearMiss finds topics that a pattern would match if it were a little different.
func nearMiss(pattern string, topics []string) string {
	if listInPattern.MatchString(pattern) {
		return "a topic name has no comma or space; " + listHint
	}
	for _, try := range []struct{ expr, says string }{
		{`(?is)\A(?:` + pattern + `)\z`, "with different capitalization it would match %q"},
		{`(?s)\A(?:` + strings.ReplaceAll(pattern, `\`, "") + `)\z`, `without its backslashes it would match %q`},
		{`(?s)` + strings.Trim(pattern, "^$"), "patterns match whole names: with .* around it, it would match %q"},
	} {
		re, err := regexp.Compile(try.expr)
		if err != nil {
			continue
		}
		if i := slices.IndexFunc(topics, re.MatchString); i >= 0 {
			return fmt.Sprintf(try.says, topics[i])
		}
	}
	plain := strings.NewReplacer(`\`, "", "^", "", "$", "").Replace(pattern)
	if i := slices.IndexFunc(topics, func(t string) bool { return nextTo(plain, t) }); i >= 0 {
		return fmt.Sprintf("there is a topic %q", topics[i])
	}
	return ""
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

// WithoutRule returns those of the source's topics that are not copied only because neither a rule nor unmasked names them.
func (l Link) WithoutRule(topics []string) []string {
	if !l.HasRules() {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(topics), func(t string) bool { by, _ := l.Excludes(t); return by != ExcludedNoRule })
}

// RuleWarnings names the patterns of rules that apply to no selected topic. SelectionWarnings includes them.
func (l Link) RuleWarnings(topics []string) (out []string) {
	if len(l.Rules) == 0 {
		return nil
	}
	included := slices.DeleteFunc(slices.Clone(topics), func(t string) bool {
		by, _ := l.Excludes(t)
		return by != NotExcluded && by != ExcludedNoRule
	})
	for i, patterns := range l.rulePatterns().rules {
		for j, re := range patterns.compiled {
			what := fmt.Sprintf("rules[%d].topics %q", i, patterns.texts[j])
			switch first := slices.IndexFunc(included, re.MatchString); {
			case first < 0:
				out = append(out, strings.TrimSuffix(what+" matches no selected topic: "+nearMiss(patterns.texts[j], included), ": "))
			case !slices.ContainsFunc(included[first:], func(t string) bool { return re.MatchString(t) && l.RuleIndex(t) == i }):
				out = append(out, fmt.Sprintf("%s has no effect: only the first matching rule applies, which for %q is rules[%d]", what, included[first], l.RuleIndex(included[first])))
			}
		}
	}
	return out
}
