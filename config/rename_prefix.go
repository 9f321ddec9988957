package config

import (
	"regexp/syntax"
	"slices"
	"strings"
)

// prefixRename describes how an entry of topics.renames, or topics.rename, changes prefixes: it matches only names that start
// with src, and produces only names that start with dst.
type prefixRename struct {
	src, dst string
	// exact is set if the rename matches every such name, replaces src with dst and appends suffix.
	exact  bool
	suffix string
}

// prefixRenames returns the link's renames in the order in which they apply.
func (l Link) prefixRenames() (out []prefixRename) {
	for _, r := range l.renaming().renamers {
		out = append(out, r.prefixes())
	}
	before, after, _ := strings.Cut(l.Topics.Rename, topicVariable)
	return append(out, prefixRename{dst: before, exact: true, suffix: after})
}

func (r *renamer) prefixes() prefixRename {
	p := prefixRename{src: literalPrefix(r.groups[0]), dst: r.to.text(0)}
	from, to := r.from, r.to
	if from.text(0) != "" {
		from = from[1:]
	}
	if p.dst != "" {
		to = to[1:]
	}
	if len(from) != 1 || len(to) == 0 || to[0] != from[0] || len(to) > 2 || len(to) == 2 && to.text(1) == "" || strings.Contains(strings.ToLower(r.Match), `\b`) {
		return p
	}
	// The group may repeat a part of the prefix, as in (prod\..*) or with $0.
	rest := sequence(r.groups[from[0].group])
	kept := strings.TrimPrefix(p.src, r.from.text(0))
	if len(rest) == 2 && kept != "" && rest[0].Op == syntax.OpLiteral && string(rest[0].Rune) == kept {
		rest, p.dst = rest[1:], p.dst+kept
	}
	p.exact, p.suffix = len(rest) == 1 && anyText(rest[0]), to.text(1)
	return p
}

// anyText reports whether a pattern is .* or .+. The second leaves out one name, the bare prefix, which TargetPrefix ignores.
func anyText(re *syntax.Regexp) bool {
	return (re.Op == syntax.OpStar || re.Op == syntax.OpPlus) && re.Sub[0].Op == syntax.OpAnyChar
}

// literalPrefix returns a text that every match of a pattern starts with.
func literalPrefix(re *syntax.Regexp) (prefix string) {
	for _, part := range sequence(re) {
		switch {
		case part.Op == syntax.OpLiteral && part.Flags&syntax.FoldCase == 0:
			prefix += string(part.Rune)
		case part.Op == syntax.OpConcat:
			return prefix + literalPrefix(part)
		default:
			return prefix
		}
	}
	return prefix
}

// overlap reports whether a name can start with both prefixes.
func overlap(a, b string) bool { return strings.HasPrefix(a, b) || strings.HasPrefix(b, a) }

// TargetPrefixes returns prefixes that cover the new names of all topics whose names start with src; "" covers any name.
// A reverse link returns its forward link's result, since its patterns also refer to that link's names.
func (l Link) TargetPrefixes(src string) (prefixes []string) {
	if l.forward != nil {
		return l.forward.TargetPrefixes(src)
	}
	for _, r := range l.prefixRenames() {
		if rest, all := strings.CutPrefix(src, r.src); all && r.exact {
			return append(prefixes, r.dst+rest)
		}
		if overlap(src, r.src) {
			prefixes = append(prefixes, r.dst)
		}
	}
	return prefixes
}

// TargetPrefix returns the prefix that a selected topic's name has on the target if and only if its name on the source starts
// with src. That holds for future topics too. ok is false if there is no such prefix, or the patterns do not prove it.
func (l Link) TargetPrefix(src string) (dst string, ok bool) {
	if l.forward != nil {
		for _, r := range l.forward.prefixRenames() {
			rest, made := strings.CutPrefix(src, r.dst)
			if back, ok := l.forward.TargetPrefix(r.src + rest); made && ok && back == src {
				return r.src + rest, true
			}
		}
		return "", false
	}
	renames := l.prefixRenames()
	i := slices.IndexFunc(renames, func(r prefixRename) bool { return overlap(src, r.src) })
	rest, all := strings.CutPrefix(src, renames[i].src)
	if !all || !renames[i].exact {
		return "", false
	}
	for cut := range len(rest) {
		if strings.HasPrefix(renames[i].suffix, rest[cut:]) { // a shorter name and the suffix have the prefix too
			return "", false
		}
	}
	dst = renames[i].dst + rest
	for j, other := range renames {
		if j != i && overlap(dst, other.dst) && l.mayReach(other.sourcePrefix(dst), renames[:j]) {
			return "", false
		}
	}
	return dst, true
}

// sourcePrefix returns a prefix of all names that the rename can give the prefix dst.
func (r prefixRename) sourcePrefix(dst string) string {
	if rest, ok := strings.CutPrefix(dst, r.dst); ok && r.exact && r.suffix == "" {
		return r.src + rest
	}
	return r.src
}

// mayReach reports whether the link may select a topic with the prefix that none of the earlier renames takes.
func (l Link) mayReach(prefix string, earlier []prefixRename) bool {
	if slices.ContainsFunc(earlier, func(r prefixRename) bool { return r.exact && strings.HasPrefix(prefix, r.src) }) {
		return false
	}
	return slices.ContainsFunc(l.Topics.Include, func(pattern string) bool {
		re, err := syntax.Parse(pattern, syntax.Perl)
		return err != nil || overlap(prefix, literalPrefix(re))
	})
}
