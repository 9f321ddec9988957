package fields

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"lockstep/internal/rules/mask"
)

// These match the words of a name, joined by spaces.
var (
	emailName  = regexp.MustCompile(`mail( address| addr)?(es|s)?$`)
	phoneName  = regexp.MustCompile(`(phone|\btel|mobile|\bcell|\bfax|msisdn) ?(number|no|num)?s?$`)
	personName = regexp.MustCompile(`(^|(first|last|full|given|family|middle|maiden|sur|fore|nick|display|legal|customer|contact|holder|` +
		`billing|shipping|recipient|sender|employee|patient|person) ?|^[fl])names?$|cardholder$`)
	amountName = regexp.MustCompile(`\b(salary|income|wage|age|lat|lon|lng|latitude|longitude|coordinates)( amount| cents| units)?$`)
)

var (
	wholeEmail = regexp.MustCompile(`^[^\s@/:]+@[^\s@/:]+\.\pL{2,}$`)
	wholeName  = regexp.MustCompile(`^\pL[\pL\pM .,'’-]*$`)
)

// realistic returns the realistic mask that suits a personal field, or "".
func (f *Field) realistic() mask.Kind {
	values, name := f.Values(), strings.Join(words(f.name()), " ")
	only := func(types ...string) bool {
		return !slices.ContainsFunc(f.contentTypes(), func(t string) bool { return !slices.Contains(types, t) })
	}
	most := func(is func(string) bool) bool { // also without values
		return 2*len(slices.DeleteFunc(slices.Clone(values), is)) < max(1, len(values))
	}
	switch {
	case only("date", "timestamp"), f.Unit() != "", only("string") && len(values) > 0 && most(mask.IsDate):
		return mask.Date
	case slices.ContainsFunc(values, wholeEmail.MatchString), only("string", "email") && len(values) == 0 && emailName.MatchString(name):
		return mask.Email
	case only("string", "integer") && most(mask.IsPhone) && (phoneName.MatchString(name) || slices.Equal(f.kinds, []string{"phone number"})):
		return mask.Phone
	case only("string") && most(wholeName.MatchString) && personName.MatchString(name) && personalPath(f.Path):
		return mask.Name
	case amountName.MatchString(name) && (only("integer", "number", "decimal") || only("string") && most(mask.IsNumber)):
		return mask.Noise
	}
	return ""
}

// joinKey is what two fields that may be joined have in common: a kind of value, with or without a field's name, or one value.
type joinKey struct {
	kind        mask.Kind
	name, value string
}

// joinKeys leaves out dates, numbers and single words, which are equal by chance. Any two addresses or phone numbers may be joined, since samples
// of two topics need not overlap.
func (f *Field) joinKeys(kind mask.Kind) []joinKey {
	keys := []joinKey{{kind: kind}}
	if kind != mask.Email && kind != mask.Phone {
		keys[0].name = f.Word()
	}
	for _, value := range f.Values() {
		if kind != mask.Date && kind != mask.Noise && !trivial(value) && (f.InKey() || f.inferred == "" || !plainWord.MatchString(value)) {
			keys = append(keys, joinKey{value: value})
		}
	}
	return keys
}

// ChooseRealistic sets Realistic for the personal fields, after Infer. Keys and the identifiers that repeat other fields are hashed. A
// field that may be joined with one of those must be hashed too, and gets JoinsWith.
func ChooseRealistic(topics map[string][]*Field) {
	hashed := map[joinKey]string{}
	var candidates []*Field
	for _, topic := range slices.Sorted(maps.Keys(topics)) {
		for _, f := range topics[topic] {
			if len(f.Personal()) == 0 {
				continue
			}
			switch kind := f.realistic(); {
			case f.InKey(), kind == "" && f.inferred != "":
				for _, key := range f.joinKeys(kind) {
					if hashed[key] == "" {
						hashed[key] = f.Path + " of " + topic
					}
				}
			case kind != "":
				f.Realistic, candidates = kind, append(candidates, f)
			}
		}
	}
	for again := true; again; {
		again = false
		for _, f := range candidates {
			keys := f.joinKeys(f.Realistic)
			i := slices.IndexFunc(keys, func(key joinKey) bool { return hashed[key] != "" })
			if f.Realistic == "" || i < 0 {
				continue
			}
			f.Realistic, f.JoinsWith, again = "", hashed[keys[i]], true
			for _, key := range keys {
				hashed[key] = f.JoinsWith
			}
		}
	}
}
