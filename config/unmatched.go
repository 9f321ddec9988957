package config

import (
	"fmt"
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
	first := s.include.FirstNames(topics)
	hints := nearMisses(l.Topics.Include, first, topics)
	for i, p := range l.Topics.Include {
		if first[i] == "" {
			out = append(out, Unmatched{p, hints[p]})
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
		case s.include.Matches(t):
			empty = fmt.Sprintf("%q is excluded because %s", t, why)
		default:
			notIncluded = append(notIncluded, t)
		}
	}
	for i, t := range asWildcards(l.Topics.Include, notIncluded) {
		if t != "" {
			out = append(out, fmt.Sprintf("topics.include %q does not match topic %q, which is not copied: %s", l.Topics.Include[i], t, starHint))
		}
	}
	out = append(out, excludeWarnings(l.Topics.Exclude, s.exclude.FirstNames(topics), copied)...)
	if names := l.WithoutRule(topics); len(names) > 0 {
		out = append(out, "not copied, because neither a rule nor unmasked matches: "+phrase.ListUpTo(10, names))
	}
	out = append(out, l.RuleWarnings(topics)...)
	if len(copied) == 0 {
		out = append(out, "no topic is selected: "+empty)
	}
	return out
}

// excludeWarnings names the patterns of topics.exclude that miss a copied topic. first has the first match of each, or "".
func excludeWarnings(patterns, first, copied []string) (out []string) {
	wildcards, hints := asWildcards(patterns, copied), nearMisses(patterns, first, copied)
	for i, p := range patterns {
		switch {
		case separatorStar.MatchString(p) || listInPattern.MatchString(p): // mistakes has named it
		case wildcards[i] != "":
			out = append(out, fmt.Sprintf("topics.exclude %q does not match topic %q, which is copied: %s", p, wildcards[i], starHint))
		case hints[p] != "":
			out = append(out, fmt.Sprintf("topics.exclude %q matches no topic: %s", p, hints[p]))
		}
	}
	return out
}

// WithoutRule returns those of the source's topics that are not copied only because neither a rule nor unmasked names them.
func (l Link) WithoutRule(topics []string) []string {
	if l.copiesAll() {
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
	s := l.rulePatterns()
	texts, first := slices.Concat(s.texts...), s.topics.FirstNames(included)
	hints, applies := nearMisses(texts, first, included), make([]bool, len(texts))
	for _, t := range included {
		rule := s.topics.firstEntry(t)
		for i := range s.topics.Matching(t) {
			applies[i] = applies[i] || s.topics.entries[i] == rule
		}
	}
	for i, text := range texts {
		what := fmt.Sprintf("rules[%d].topics %q", s.topics.entries[i], text)
		switch {
		case first[i] == "":
			out = append(out, strings.TrimSuffix(what+" matches no selected topic: "+hints[text], ": "))
		case !applies[i]:
			out = append(out, fmt.Sprintf("%s has no effect: only the first matching rule applies, which for %q is rules[%d]", what, first[i], s.topics.firstEntry(first[i])))
		}
	}
	return out
}
