package config

import (
	"fmt"
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"
)

// collectGroups stores the patterns of the capture groups. It returns the tree without groups and anchors, so that it can be
// placed inside another pattern.
func (r *renamer) collectGroups(re *syntax.Regexp) *syntax.Regexp {
	if zeroWidth(re) {
		return &syntax.Regexp{Op: syntax.OpEmptyMatch}
	}
	plain := *re
	plain.Sub = nil
	for _, sub := range re.Sub {
		plain.Sub = append(plain.Sub, r.collectGroups(sub))
	}
	if re.Op != syntax.OpCapture {
		return &plain
	}
	r.groups[re.Cap] = plain.Sub[0]
	return plain.Sub[0]
}

func zeroWidth(re *syntax.Regexp) bool {
	return slices.Contains([]syntax.Op{syntax.OpEmptyMatch, syntax.OpBeginText, syntax.OpEndText, syntax.OpBeginLine, syntax.OpEndLine,
		syntax.OpWordBoundary, syntax.OpNoWordBoundary}, re.Op)
}

// madePattern returns the pattern of renamer.made. A group that takes no part in a match is empty.
func (r *renamer) madePattern() string {
	var pattern strings.Builder
	for _, p := range r.to {
		if p.text != "" {
			pattern.WriteString(regexp.QuoteMeta(p.text))
		} else if group := r.groups[p.group]; group != nil {
			fmt.Fprintf(&pattern, "((?:%s)?)", group)
		}
	}
	return pattern.String()
}

// sourceTemplate returns the template of the source names, or why a target name does not determine one.
func (r *renamer) sourceTemplate(tree *syntax.Regexp) (from nameTemplate, irreversible string) {
	if !r.splitsOneWay() {
		return nil, "a name on the target does not show where one group ends and the next starts"
	}
	if slices.Contains(r.to, namePart{}) {
		return nameTemplate{{}}, ""
	}
	for _, re := range sequence(tree) {
		switch {
		case re.Op == syntax.OpLiteral && re.Flags&syntax.FoldCase == 0:
			from = from.withText(string(re.Rune))
		case re.Op != syntax.OpCapture:
			return nil, `outside of its groups, match has more than plain text (write a dot as \.)`
		case !slices.Contains(r.to, namePart{group: re.Cap}):
			return nil, fmt.Sprintf("to leaves out group %d", re.Cap)
		default:
			from = append(from, namePart{group: re.Cap})
		}
	}
	return from, ""
}

// sequence returns the parts of a pattern that follow each other, without its anchors.
func sequence(re *syntax.Regexp) []*syntax.Regexp {
	parts := []*syntax.Regexp{re}
	if re.Op == syntax.OpConcat {
		parts = slices.Clone(re.Sub)
	}
	return slices.DeleteFunc(parts, zeroWidth)
}

// splitsOneWay reports whether a name can be split into the groups of to in only one way. From the left, a group ends at a
// character that it cannot contain; from the right, it starts after one. One group may take the rest.
func (r *renamer) splitsOneWay() bool {
	open := false // a group was passed whose end cannot be found from the left
	for i, p := range r.to {
		before, after := r.to.text(i-1), r.to.text(i+1)
		switch group := r.groups[p.group]; {
		case p.text != "":
		case open && !excludesOneOf(group, before):
			return false
		case !excludesOneOf(group, after):
			open = true
		}
	}
	return true
}

// excludesOneOf reports whether the text has a character that no match of the pattern has.
func excludesOneOf(re *syntax.Regexp, text string) bool {
	return strings.ContainsFunc(text, func(c rune) bool { return re == nil || !mayContain(re, c) })
}

func mayContain(re *syntax.Regexp, c rune) bool {
	switch re.Op {
	case syntax.OpAnyChar, syntax.OpAnyCharNotNL:
		return true
	case syntax.OpLiteral:
		return strings.Contains(strings.ToLower(string(re.Rune)), strings.ToLower(string(c)))
	case syntax.OpCharClass:
		for bounds := range slices.Chunk(re.Rune, 2) {
			if bounds[0] <= c && c <= bounds[1] {
				return true
			}
		}
	}
	return slices.ContainsFunc(re.Sub, func(sub *syntax.Regexp) bool { return mayContain(sub, c) })
}

// restore returns the only source name that the renamer can have turned into dst. It requires a reversible renamer.
func (r *renamer) restore(dst string) (src string, ok bool) {
	found := r.made.FindStringSubmatch(dst)
	if found == nil {
		return "", false
	}
	groups := make([]string, len(r.groups))
	for _, p := range r.to {
		if p.text == "" && r.groups[p.group] != nil {
			found = found[1:]
			groups[p.group] = found[0]
		}
	}
	src = r.from.expand(groups)
	return src, legalTopic(src)
}

// preimages returns the source names that get the name dst, in the order of topics.renames and then topics.rename. complete is
// false if a rename that cannot be reversed may give that name to others.
func (l Link) preimages(dst string) (names []string, complete bool) {
	add := func(src string, ok bool) {
		if ok && !slices.Contains(names, src) && l.TargetTopic(src) == dst {
			names = append(names, src)
		}
	}
	complete = true
	s := l.renaming()
	for _, i := range s.byOutcome.Candidates(dst) {
		if r := s.renamers[i]; r.irreversible == "" {
			add(r.restore(dst))
		} else if r.made.MatchString(dst) {
			complete = false
		}
	}
	add(invert(l.Topics.Rename, topicVariable, dst))
	add(invert(l.topicTemplate(heartbeatsTopic), topicVariable, dst))
	return names, complete
}

// SourceTopics returns the names that the link selects and would copy to dst, whether such topics exist or not. complete is
// false if there may be more, because a pattern of topics.renames cannot be reversed.
func (l Link) SourceTopics(dst string) (names []string, complete bool) {
	if l.forward != nil {
		names, complete = []string{l.forward.TargetTopic(dst)}, true
	} else {
		names, complete = l.preimages(dst)
	}
	return slices.DeleteFunc(names, func(src string) bool { return !l.asksFor(src) || l.TargetTopic(src) != dst }), complete
}

// likeliest returns one of the names that get the same name on the target: the first that topics.include or
// topics.renames spells out, else the first that the link selects, else the first.
func (l Link) likeliest(names []string) string {
	selected := slices.DeleteFunc(slices.Clone(names), func(src string) bool { return !l.asksFor(src) })
	if len(selected) == 0 {
		return names[0]
	}
	s, _ := l.patterns() // they compile, since the link selects a topic
	spelled := func(src string) bool {
		return s.literals[src] || slices.ContainsFunc(s.renamers, func(r *renamer) bool { return slices.Equal(r.from, nameTemplate{{text: src}}) })
	}
	return selected[max(0, slices.IndexFunc(selected, spelled))]
}

// Irreversible says why no reverse link can restore the names of the link's topics; "" if one can.
func (l Link) Irreversible() string {
	for i, r := range l.renaming().renamers {
		if r.irreversible != "" {
			return fmt.Sprintf("topics.renames[%d] of link %s (%s to %s) cannot be reversed: %s", i, l.Name, r.Match, r.To, r.irreversible)
		}
	}
	return ""
}
