package config

import (
	"regexp"
	"strings"
)

// separatorStar is a name's start with a shell wildcard after it, such as internal-*: as a pattern it repeats the separator.
var separatorStar = regexp.MustCompile(`\A[\w\\.-]*([-_]|\\\.)\*\z`)

// listInPattern is names joined by commas or spaces, with no other syntax than . * and backslashes.
var listInPattern = regexp.MustCompile(`\A[\w\\.*-]*[, ][\w\\.*, -]*\z`)

const (
	starHint = "for any characters write .* and not *"
	listHint = "write each pattern as a list item of its own"
)

// checkExcludes rejects patterns that are valid and cannot exclude what they are meant to. Nothing else would show it.
func (l *loader) checkExcludes(i int) {
	link := l.config.Links[i]
	for _, list := range []struct {
		section  string
		patterns []string
	}{{"topics", link.Topics.Exclude}, {"configs", link.Configs.Exclude}, {"groups", link.Groups.Exclude}} {
		at := path{"links", index(i), list.section, "exclude"}
		if !l.ok(at) {
			continue
		}
		var wrong []string
		for _, p := range list.patterns {
			switch {
			case separatorStar.MatchString(p):
				wrong = append(wrong, quote(p)+" only repeats its last character: "+starHint)
			case list.section != "groups" && listInPattern.MatchString(p): // a group's name may have any character
				wrong = append(wrong, quote(p)+" can match no name, since none has a comma or space: "+listHint)
			}
		}
		if len(wrong) > 0 {
			l.fault(Fault{Place: l.place(at, l.whole()), What: strings.Join(wrong, "; "), Allowed: l.schema.at(at).allowed()}, at)
		}
	}
}
