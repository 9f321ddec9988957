package config

import (
	"regexp"
	"slices"
	"strings"

	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/rules/mask"
)

// reportedOpenRules is how many of a link's open rules are errors at once. At maxFaults, they would stop the other links too.
const reportedOpenRules = 3

// rejectOpenRules rejects the rules of a staging link that ask for more in clear than the file names.
func (l *loader) rejectOpenRules(link Link, at path) {
	if l.source.OpenRules || !link.Allows().Rules {
		return
	}
	draft := "lockstep rules suggest " + phrase.ShellWord(link.Name)
	if l.source.File != "" && !l.source.MM2 {
		draft += " -c " + phrase.ShellWord(l.source.File)
	}
	var open []int
	for i, r := range link.Rules {
		if link.IsOpen(r) && !l.hasFaultBelow(at.add("rules", index(i))) && l.ok(at.add("unmasked")) {
			open = append(open, i)
		}
	}
	for n, i := range open[:min(len(open), reportedOpenRules)] {
		leak, lines := link.openness(link.Rules[i])
		what := "would copy " + leak + " in clear, also those that producers add later"
		if more := len(open) - reportedOpenRules; n == reportedOpenRules-1 && more > 0 {
			what += " (the link has " + phrase.Count(more, "more such rule") + ")"
		}
		if lines != "" {
			what += "; to keep doing so, " + lines
		}
		l.reject(at.add("rules", index(i)), what+"; for safe lines that name each field, run: "+draft, "")
	}
}

// hasFaultBelow reports whether a value at or below a path is invalid, and so absent from the configuration.
func (l *loader) hasFaultBelow(at path) bool {
	return slices.ContainsFunc(l.faults, func(f Fault) bool {
		p := l.paths[f]
		return len(p) >= len(at) && slices.Equal(p[:len(at)], at)
	})
}

// IsOpen reports whether a rule of the link is valid only under Source.OpenRules.
func (l Link) IsOpen(r Rule) bool {
	fields, _ := l.openness(r)
	return fields != ""
}

// openness returns the fields that a rule passes without naming them, or "", and the lines that would name just those, if there are any.
func (l Link) openness(r Rule) (fields, lines string) {
	if r.Strict {
		return "", ""
	}
	if r.NamesFields() && !r.withholdsSingleValues() {
		lines = "give the rule strict: true and allow: " + flowList(r.Explicit().Allow)
	}
	switch {
	case len(r.Allow) > 0 && lines != "":
		return "all fields inside its allowed ones", lines + ", with [*] after each list in a path"
	case len(r.Allow) > 0:
		return "all fields inside its allowed ones", ""
	case len(r.Mask) > 0:
		return "all fields that have no mask", lines
	}
	unmasked := l.rulePatterns().unmasked
	lacking := xslices.Filter(r.Topics, func(pattern string) bool {
		asName := strings.ReplaceAll(pattern, `\`, "") // Named decides about each topic
		return !slices.Contains(l.Unmasked, pattern) && !unmasked.Matches(asName)
	})
	if len(lacking) == 0 {
		return "", ""
	}
	return "all fields", "give the link unmasked: " + flowList(slices.Concat(l.Unmasked, lacking))
}

// withholdsSingleValues reports whether a rule that is not strict holds back a single value in place of an object with masks, such
// as a text key, where as any would pass it.
func (r Rule) withholdsSingleValues() bool {
	return slices.ContainsFunc(r.Mask, func(m Mask) bool {
		masked, err := mask.ParsePath(m.Field)
		if err != nil || masked.AnyDepth() || masked.Whole() { // a tag has no path
			return false
		}
		encloses := func(entry string) bool {
			allowed, err := mask.ParseAllowed(entry)
			return err == nil && entry != m.Field && allowed.Overlaps(masked)
		}
		return len(r.Allow) == 0 && (r.OnError == "drop" || masked.Root() == mask.RootKey) || slices.ContainsFunc(r.Allow, encloses)
	})
}

// Explicit returns a rule with allow or mask that is not strict as one that is. It passes all that is below the allowed fields, or
// without those all that has no mask.
func (r Rule) Explicit() Rule {
	if r.Strict || !r.NamesFields() {
		return r
	}
	if len(r.Allow) == 0 {
		r.Allow = []string{mask.RootKey, mask.RootValue, mask.RootHeaders}
	}
	r.Strict = true
	r.Allow = xslices.Map(r.Allow, func(entry string) string {
		if p, err := mask.ParseAllowed(entry); err == nil && p.Shapes() == 0 {
			return entry + " as any"
		}
		return entry
	})
	return r
}

var plainEntry = regexp.MustCompile(`^[A-Za-z_][\w .-]*$`)

// flowList returns a list in YAML.
func flowList(entries []string) string {
	quoted := xslices.Map(entries, func(entry string) string {
		if plainEntry.MatchString(entry) {
			return entry
		}
		return "'" + strings.ReplaceAll(entry, "'", "''") + "'"
	})
	return "[" + strings.Join(quoted, ", ") + "]"
}
