package fields

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"lockstep/internal/rules"
	"lockstep/internal/rules/mask"
)

// A field has a few constants if it has no more than maxConstants values, and they repeat minRepeats times on average.
const maxConstants, minRepeats = 20, 3

var (
	constantText = regexp.MustCompile(`^\pL[\pL_ +./-]{0,39}(\d\d?[\pL_ +./-]{0,20})?$`) // more digits may be an id
	upperCase    = regexp.MustCompile(`^[A-Z][A-Z\d_+-]*$`)
	bareWords    = regexp.MustCompile(`^\pL[\pL_+./-]{0,39}$`)
	spokenWord   = regexp.MustCompile(`^\pL\p{Ll}{3,}$`) // unlike the codes of long lists, such as EUR and de_CH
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
	return f.InKey() || f.joined || f.holdsIdentifiers || len(f.kinds) > 0 || byName && !f.namedLikeEnum()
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
	case !few, endsIn(freeText, f.name()), !f.most(f.shared): // in the records of a few persons, their names repeat too
		return false
	case f.all(upperCase.MatchString) && !endsIn(entities, f.name()): // unlike a town or a contact from a mainframe
		return true
	case len(f.values) == 1 && personalName("", f.name()):
		return false
	}
	return f.all(bareWords.MatchString) && f.all(commonWords)
}

// commonWords reports whether a value is one such as IN_STOCK, which names no person.
func commonWords(value string) bool { return familiar(value) || neutral.MatchString(value) }

// constant returns a value that the field's readers accept and that says nothing about any person, or "". It must be one that
// several persons share, and not the only one of a personal field.
func (f *Field) constant() string {
	known := f.namedLikeEnum() || len(f.Personal()) > 0 && f.inferred == ""
	onlyOne := len(f.values) == 1 && (personalName("", f.name()) || !known)
	safe := slices.DeleteFunc(f.Values(), func(value string) bool {
		return !neutral.MatchString(value) && (!f.shared(value) || onlyOne || !known && !familiar(value))
	})
	if len(safe) == 0 {
		return ""
	}
	rank := map[bool]int{true: 1}
	return slices.MaxFunc(safe, func(a, b string) int {
		return cmp.Or(rank[neutral.MatchString(a)]-rank[neutral.MatchString(b)], f.values[a]-f.values[b])
	})
}

var personID = regexp.MustCompile(`\b(user|customer|patient|person|member|employee|account|client|owner|author|buyer|holder|sender|` +
	`recipient|subscriber|visitor|guest|player|driver|login|auth|principal)( ?(id|uuid|no|number|name))?$`)

// namesPerson reports whether a field's name says that it tells whom a record is about.
func namesPerson(path string) bool {
	all := names(path)
	name := strings.Join(words(strings.Join(all[max(0, len(all)-2):], " ")), " ")
	return personID.MatchString(name) || emailName.MatchString(name) || personName.MatchString(name) && personalPath(path)
}

// addHolder notes for each value of a record whom the record is about: the person that it names, or else its key, or else itself.
func (v *Inventory) addHolder(record []rules.Field, found []*Field) {
	var person, key string
	for i, f := range record {
		if found[i].namesPerson {
			person += f.Value
		} else if Root(f.Path) == mask.RootKey {
			key += f.Value
		}
	}
	holder := cmp.Or(person, key, strconv.Itoa(v.records))
	for i, f := range found {
		if value := record[i].Value; f.values[value] > 0 && len(f.holders[value]) < minRepeats {
			f.holders[value] = union(f.holders[value], holder)
		}
	}
}

// shared reports whether several persons have a value, so that it singles out none.
func (f *Field) shared(value string) bool { return len(f.holders[value]) >= minRepeats }

// markIdentifiers finds the fields that hold a value of one that identifies persons, whatever their own names are.
func markIdentifiers(all []*Field) {
	taken := newIndex[bool]()
	for _, f := range all {
		if f.identifies() && len(f.Personal()) > 0 {
			for value := range f.values {
				if !commonWord(value) {
					taken.add(value, true)
				}
			}
		}
	}
	holds := func(value string) bool {
		for range taken.in(value) {
			return true
		}
		return false
	}
	for _, f := range all {
		f.holdsIdentifiers = f.holdsIdentifiers || f.all(constantText.MatchString) && slices.ContainsFunc(f.Values(), holds)
	}
}

// mayBeEnum reports whether a doubtful field holds words that a reader may or may not take for constants.
func (f *Field) mayBeEnum() bool {
	return f.Shape == mask.String && len(f.Forms()) == 0 && !f.identifies() && !endsIn(freeText, f.name()) && f.all(constantText.MatchString) &&
		(len(f.values) <= maxConstants && f.repeatsValues() || f.all(bareWords.MatchString) && (len(f.values) <= maxConstants || !f.most(spokenWord.MatchString)))
}
