package config

import (
	"errors"
	"fmt"
	"regexp"
	"regexp/syntax"
	"strconv"
	"strings"

	"lockstep/internal/base/input"
)

// TopicRename gives the source topics that match a pattern their names on the target.
type TopicRename struct {
	Match string `yaml:"match" json:"match"` // RE2, for whole names
	To    string `yaml:"to" json:"to"`       // $1, ${1} and ${name} expand to the groups of Match, $0 to the whole name
}

func renameKeys() []Key {
	return []Key{
		{Path: "links[].topics.renames", Type: TypeSeq, Allowed: "a list of match and to",
			Help:   "Patterns that name mirrors; the first match wins, and topics.rename names all other topics.",
			Advice: "Use them to replace a prefix, or to rename only some topics."},
		{Path: "links[].topics.renames[]", Type: TypeSection,
			Help: "One pattern, and the name that it gives."},
		{Path: "links[].topics.renames[].match", Type: TypeText, Required: true, Example: `prod\.(.*)`, check: checkPattern,
			Allowed: "an RE2 pattern for whole names",
			Help:    "Source topics that this entry renames.",
			Advice:  "Put the parts of the name that you keep in parentheses."},
		{Path: "links[].topics.renames[].to", Type: TypeText, Required: true, Example: "staging.$1",
			Allowed: "a topic name with $1, ${1} or ${name} for groups of match",
			Help:    "Name of the mirror, with $1 for the first group of match.",
			Advice:  "With a reverse link it must be reversible, as a changed prefix or suffix is."},
	}
}

// namePart is a text, or a capture group if the text is empty.
type namePart struct {
	text  string
	group int
}

// nameTemplate is a name made of texts and capture groups. No two texts are adjacent.
type nameTemplate []namePart

func (t nameTemplate) withText(text string) nameTemplate {
	if last := len(t) - 1; last >= 0 && t[last].text != "" {
		t[last].text += text
		return t
	}
	return append(t, namePart{text: text})
}

// expand returns the name for the values of the groups.
func (t nameTemplate) expand(groups []string) string {
	var name strings.Builder
	for _, p := range t {
		if p.text == "" {
			name.WriteString(groups[p.group])
		}
		name.WriteString(p.text)
	}
	return name.String()
}

// text returns the text at a position; "" for a group, or outside the template.
func (t nameTemplate) text(i int) string {
	if i < 0 || i >= len(t) {
		return ""
	}
	return t[i].text
}

// renamer is a compiled TopicRename.
type renamer struct {
	TopicRename
	match *regexp.Regexp
	to    nameTemplate
	// groups are the patterns of the capture groups, by number; 0 is the whole pattern.
	groups []*syntax.Regexp
	// made matches every name that the renamer can make, with a capture group for each group in to.
	made *regexp.Regexp
	// from rebuilds the source name from the groups. irreversible says why there is no such template.
	from         nameTemplate
	irreversible string
}

// newRenamer compiles a rename. The error says what is wrong with its pattern, or else with its template.
func newRenamer(t TopicRename) (*renamer, error) {
	match, err := input.CompileWhole(t.Match)
	if err != nil {
		return nil, err
	}
	tree, err := syntax.Parse(t.Match, syntax.Perl|syntax.DotNL)
	if err != nil {
		return nil, err
	}
	r := &renamer{TopicRename: t, match: match, groups: make([]*syntax.Regexp, match.NumSubexp()+1)}
	r.to, err = parseTemplate(t.To, match)
	if err != nil {
		return nil, fmt.Errorf("%s %w", quote(t.To), err)
	}
	r.groups[0] = r.collectGroups(tree)
	r.made, err = input.CompileWhole(r.madePattern())
	if err != nil {
		return nil, fmt.Errorf("%s repeats too large a pattern", quote(t.To))
	}
	r.from, r.irreversible = r.sourceTemplate(tree)
	return r, nil
}

// parseTemplate reads the to of a rename. Unlike in package regexp, $1_v2 is group 1 and the text _v2.
func parseTemplate(text string, match *regexp.Regexp) (t nameTemplate, err error) {
	fixed := 0
	for rest := text; rest != ""; {
		if rest[0] == '$' {
			var group int
			if group, rest, err = parseGroup(rest[1:], match); err != nil {
				return nil, err
			}
			t = append(t, namePart{group: group})
		} else if legalRune(rune(rest[0])) {
			t, rest, fixed = t.withText(rest[:1]), rest[1:], fixed+1
		} else {
			return nil, fmt.Errorf("has the character %q, which a topic name cannot have", []rune(rest)[0])
		}
		if fixed > MaxTopicName || len(t) > MaxTopicName {
			return nil, fmt.Errorf("is too long for a topic name, which has at most %d characters", MaxTopicName)
		}
	}
	switch {
	case text == "" || text == "." || text == "..":
		return nil, errors.New("is not a topic name")
	case reserved(text):
		return nil, errors.New("produces names that are reserved for internal topics")
	}
	return t, nil
}

// parseGroup reads what follows a dollar sign.
func parseGroup(text string, match *regexp.Regexp) (group int, rest string, err error) {
	rest = strings.TrimLeft(text, "0123456789")
	name := text[:len(text)-len(rest)]
	if inner, braces := strings.CutPrefix(text, "{"); braces {
		if name, rest, braces = strings.Cut(inner, "}"); !braces {
			name = ""
		}
	}
	if name == "" {
		return 0, "", errors.New("has a $ without a group: write $1, ${1} or ${name}")
	}
	if n, err := strconv.ParseUint(name, 10, 16); err == nil && int(n) <= match.NumSubexp() {
		return int(n), rest, nil
	}
	if group = match.SubexpIndex(name); group > 0 {
		return group, rest, nil
	}
	hint := ""
	if text[0] != '{' && len(name) > 1 {
		hint = fmt.Sprintf("; for group %[1]c followed by digits, write ${%[1]c}%s", name[0], name[1:])
	}
	return 0, "", fmt.Errorf("refers to group %s, which match does not have (it has %d in parentheses)%s", quote(name), match.NumSubexp(), hint)
}

// rename returns the name on the target; false if the pattern does not match.
func (r *renamer) rename(src string) (string, bool) {
	groups := r.match.FindStringSubmatch(src)
	if groups == nil {
		return "", false
	}
	return r.to.expand(groups), true
}

// badName says why a link must not write a topic of the name that topics.renames gives a source topic; "" if it may.
func (l Link) badName(src, dst string) string {
	if len(l.Topics.Renames) == 0 || src == dst {
		return ""
	}
	if !legalTopic(dst) {
		return fmt.Sprintf("topics.renames makes the name %q, which Kafka does not accept", dst)
	}
	by, what := l.builtIn(dst)
	// Applications have topics named heartbeats too.
	if by == NotExcluded || strings.HasSuffix(dst, heartbeatsTopic) && !l.MirrorMaker.Topics && !reserved(dst) {
		return ""
	}
	return fmt.Sprintf("topics.renames makes the name %q, which is %s", dst, what)
}

func reserved(name string) bool {
	return strings.HasPrefix(name, "lockstep.") || strings.HasPrefix(name, "__")
}

// checkRenames checks the template of each rename against its pattern.
func (l *loader) checkRenames(i int) {
	for j, t := range l.config.Links[i].Topics.Renames {
		entry := path{"links", index(i), "topics", "renames", index(j)}
		at := entry.add("to")
		if !l.ok(entry.add("match")) || !l.ok(at) {
			continue
		}
		if _, err := newRenamer(t); err != nil {
			l.fault(Fault{Place: l.place(at, l.whole()), What: err.Error(), Allowed: l.schema.at(at).allowed()}, at)
		}
	}
}
