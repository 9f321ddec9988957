package grants

import (
	"regexp/syntax"
	"slices"
	"strings"

	"lockstep/internal/base/xslices"
)

const (
	maxNames = 500 // the most names that one pattern is expanded into
	maxRunes = 8   // the largest character class, such as [ab], that is expanded
)

// namesOf converts a regular expression of the configuration to the fewest ACL patterns that cover it: the names that it
// spells out, or else prefixes. A pattern that is a valid topic name is taken literally, dots included.
func namesOf(pattern string) []Name {
	if plain(pattern) {
		return []Name{{Text: pattern}}
	}
	re, err := syntax.Parse(pattern, syntax.Perl)
	if err != nil {
		return nil
	}
	var out []Name
	for _, h := range heads(re) {
		if h.open || h.text != "" {
			out = append(out, h.name())
		}
	}
	return widest(out)
}

// plain reports whether the text has only characters that names of topics have.
func plain(text string) bool {
	return text != "" && !strings.ContainsFunc(text, func(r rune) bool {
		return !(r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || strings.ContainsRune("._-", r))
	})
}

// head is the literal start of a pattern's match. open means that anything may follow.
type head struct {
	text string
	open bool
}

func (h head) name() Name {
	if h.open && h.text == "" {
		return all
	}
	return Name{Text: h.text, Prefixed: h.open}
}

// anything matches every name. It is the result for expressions that cannot be expanded.
var anything = []head{{"", true}}

func heads(re *syntax.Regexp) []head {
	switch re.Op {
	case syntax.OpEmptyMatch, syntax.OpBeginText, syntax.OpEndText, syntax.OpBeginLine, syntax.OpEndLine:
		return []head{{}}
	case syntax.OpLiteral:
		if re.Flags&syntax.FoldCase != 0 {
			return anything
		}
		return []head{{text: string(re.Rune)}}
	case syntax.OpCharClass:
		return classHeads(re.Rune)
	case syntax.OpCapture:
		return heads(re.Sub[0])
	case syntax.OpQuest:
		return bounded(append(heads(re.Sub[0]), head{}))
	case syntax.OpPlus:
		return open(heads(re.Sub[0]))
	case syntax.OpRepeat:
		if re.Min > 0 {
			return open(heads(re.Sub[0]))
		}
		return anything
	case syntax.OpAlternate:
		var out []head
		for _, sub := range re.Sub {
			out = append(out, heads(sub)...)
		}
		return bounded(out)
	case syntax.OpConcat:
		return concatHeads(re.Sub)
	}
	return anything
}

// classHeads expands a small character class; bounds holds the first and last character of each range.
func classHeads(bounds []rune) (out []head) {
	for i := 0; i < len(bounds); i += 2 {
		if int(bounds[i+1]-bounds[i])+1+len(out) > maxRunes {
			return anything
		}
		for r := bounds[i]; r <= bounds[i+1]; r++ {
			out = append(out, head{text: string(r)})
		}
	}
	return out
}

func concatHeads(subs []*syntax.Regexp) []head {
	acc := []head{{}}
	for _, sub := range subs {
		var next []head
		tails := heads(sub)
		if len(acc)*len(tails) > maxNames {
			return open(acc)
		}
		for _, a := range acc {
			if a.open {
				next = append(next, a)
				continue
			}
			for _, t := range tails {
				next = append(next, head{a.text + t.text, t.open})
			}
		}
		acc = next
	}
	return acc
}

func open(hs []head) []head {
	out := slices.Clone(hs)
	for i := range out {
		out[i].open = true
	}
	return out
}

// bounded falls back to anything if there are more than maxNames heads.
func bounded(hs []head) []head {
	if len(hs) > maxNames {
		return anything
	}
	return hs
}

// widest removes duplicates, and names that another one covers.
func widest(names []Name) (out []Name) {
	given, done := xslices.SetOf(names), map[Name]bool{}
	for _, n := range names {
		wider := func(o Name) bool { return o != n && given[o] }
		if !done[n] && !slices.ContainsFunc(n.covering(), wider) {
			out = append(out, n)
		}
		done[n] = true
	}
	return out
}

// renamed applies a rename template to names; variable is the placeholder for the old name.
func renamed(names []Name, template, variable string) []Name {
	before, after, ok := strings.Cut(template, variable)
	if !ok {
		return names // the empty template
	}
	out := make([]Name, 0, len(names))
	for _, n := range names {
		switch {
		case n == all && before == "":
		case n == all:
			n = Name{Text: before, Prefixed: true}
		case n.Prefixed:
			n.Text = before + n.Text
		default:
			n.Text = before + n.Text + strings.ReplaceAll(after, variable, n.Text)
		}
		out = append(out, n)
	}
	return widest(out)
}
