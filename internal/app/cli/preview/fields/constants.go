package fields

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"lockstep/internal/rules/mask"
)

// A field has a few constants if it has no more than maxConstants values, and they repeat minRepeats times on average.
const maxConstants, minRepeats = 20, 3

var (
	constantText = regexp.MustCompile(`^\pL[\pL_ +./-]{0,39}(\d\d?[\pL_ +./-]{0,20})?$`) // more digits may be an id
	upperCase    = regexp.MustCompile(`^[A-Z][A-Z\d_+-]*$`)
	bareWords    = regexp.MustCompile(`^\pL[\pL_+./-]{0,39}$`)
	neutral      = regexp.MustCompile(`(?i)(^|_)(unknown|unspecified|undisclosed|other|none)$`)
)

func (f *Field) repeatsValues() bool { return minRepeats*len(f.values) <= min(f.count, maxValues) }

// namedLikeEnum reports whether the field's name is such as gender, country_code or address_type.
func (f *Field) namedLikeEnum() bool {
	name := f.name()
	if w := words(name); len(w) > 1 && (w[len(w)-1] == "code" || w[len(w)-1] == "iso") {
		name = strings.Join(w[:len(w)-1], " ")
	}
	return endsIn(choices, name) || endsIn(codeLists, name) || endsIn(traits, name)
}

// identifies reports whether a single value of the field may name a person or be a secret, or be joined with one that does.
func (f *Field) identifies() bool {
	byName := slices.ContainsFunc(words(f.name()), func(w string) bool { return has(identifying, w) }) || endsIn(roles, f.name()) ||
		personName.MatchString(strings.Join(words(f.name()), " "))
	return f.InKey() || f.holdsIdentifiers || len(f.kinds) > 0 || byName && !f.namedLikeEnum()
}

// holdsConstants reports whether a reader probably takes the field for an enum, and rejects any other text.
func (f *Field) holdsConstants() bool {
	if f.Type() != "string" || f.count == 0 || f.identifies() || !f.all(constantText.MatchString) || f.shapes&shapeID != 0 {
		return false
	}
	few := f.repeatsValues() && len(f.values) <= maxConstants
	switch {
	case f.namedLikeEnum():
		return few || f.all(bareWords.MatchString)
	case !few, endsIn(freeText, f.name()):
		return false
	}
	shared := len(f.values) > 1 && minRepeats*len(f.values) <= f.persons // in the records of a few persons, their names repeat too
	return shared && f.all(upperCase.MatchString) || f.all(bareWords.MatchString) && f.all(commonWords)
}

// commonWords reports whether a value is one such as IN_STOCK, which names no person.
func commonWords(value string) bool { return familiar(value) || neutral.MatchString(value) }

// constant returns a value that the field's readers accept and that says nothing about any person, or "". It must be one that
// several records share, and not the only one of a personal field.
func (f *Field) constant() string {
	known := f.namedLikeEnum() || len(f.Personal()) > 0
	onlyOne := len(f.values) == 1 && (personalName("", f.name()) || !known)
	safe := slices.DeleteFunc(f.Values(), func(value string) bool {
		return !neutral.MatchString(value) && (f.values[value] < minRepeats || onlyOne || !known && !familiar(value))
	})
	if len(safe) == 0 {
		return ""
	}
	rank := map[bool]int{true: 1}
	return slices.MaxFunc(safe, func(a, b string) int {
		return cmp.Or(rank[neutral.MatchString(a)]-rank[neutral.MatchString(b)], f.values[a]-f.values[b])
	})
}

// countPersons sets persons in the fields of one topic.
func countPersons(all []*Field) {
	persons := 0
	for _, f := range all {
		if len(f.Personal()) > 0 && f.identifies() && !slices.Contains(f.kinds, "network address") {
			persons = max(persons, len(f.values))
		}
	}
	for _, f := range all {
		f.persons = persons
	}
}

// markIdentifiers finds the fields that hold a value of one that identifies persons, whatever their own names are.
func markIdentifiers(all []*Field) {
	taken := map[string]bool{}
	for _, f := range all {
		if f.identifies() && len(f.Personal()) > 0 {
			for value := range f.values {
				taken[strings.ToLower(value)] = !trivial(value) && !commonWord(value)
			}
		}
	}
	for _, f := range all {
		f.holdsIdentifiers = slices.ContainsFunc(f.Values(), func(value string) bool { return taken[strings.ToLower(value)] })
	}
}

// mayBeEnum reports whether a doubtful field holds words that a reader may or may not take for constants. Removing it then is safer
// than hashing it.
func (f *Field) mayBeEnum() bool {
	return f.Shape == mask.String && len(f.Forms()) == 0 && !f.identifies() && !endsIn(freeText, f.name()) && f.all(constantText.MatchString) &&
		len(f.values) <= maxConstants && (f.repeatsValues() || f.all(bareWords.MatchString))
}
