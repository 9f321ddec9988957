package fields

import (
	"cmp"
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

var wholeName = regexp.MustCompile(`^\pL[\pL\pM .,'’-]*$`)

// unknownDigits may be a number or a time in a spelling that is no known form.
var unknownDigits = regexp.MustCompile(`^[\d\pP+ TZ]+$`)

func (f *Field) isAmount() bool { return amountName.MatchString(strings.Join(words(f.name()), " ")) }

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
	case slices.ContainsFunc(values, mask.IsAddress), only("string", "email") && len(values) == 0 && emailName.MatchString(name):
		return mask.Email
	case only("string", "integer") && most(mask.IsPhone) && (phoneName.MatchString(name) || slices.Equal(f.kinds, []string{"phone number"})):
		return mask.Phone
	case only("string") && most(wholeName.MatchString) && personName.MatchString(name) && personalPath(f.Path):
		return mask.Name
	case f.isAmount() && (only("integer", "number", "decimal") || only("string") && most(mask.IsNumber)):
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

// ChooseMasks sets With for the personal and the doubtful fields, after Infer. Keys and the identifiers that repeat other fields get
// no realistic value, and nor does a field that may be joined with one of those: it gets JoinsWith.
func ChooseMasks(topics map[string][]*Field) {
	names := slices.Sorted(maps.Keys(topics))
	var all []*Field
	for _, topic := range names {
		all = append(all, topics[topic]...)
	}
	markIdentifiers(all)
	joined := map[joinKey]joinedField{}
	var candidates []*Field
	for _, topic := range names {
		for _, f := range topics[topic] {
			switch kind := f.realistic(); {
			case len(f.Personal()) == 0:
				f.keepForm(mask.Hash)
				f.hideDoubtful()
				if f.Required && f.Doubt() != "" {
					candidates = append(candidates, f)
				}
			case f.InKey(), kind == "" && f.inferred != "" && !f.holdsConstants():
				f.joinWith(mask.Hash)
				for _, key := range f.joinKeys(kind) {
					joined[key] = cmp.Or(joined[key], joinedField{f.Path + " of " + topic, f.With})
				}
			default:
				f.keepForm(cmp.Or(kind, mask.Hash))
				if kind != "" || f.With == mask.KeepForm {
					candidates = append(candidates, f)
				}
			}
		}
	}
	join(candidates, joined)
}

// joinedField is a field whose mask others need too.
type joinedField struct {
	name string
	with mask.Kind
}

func join(candidates []*Field, joined map[joinKey]joinedField) {
	keysOf := map[*Field][]joinKey{}
	for _, f := range candidates {
		keysOf[f] = f.joinKeys(f.realistic())
	}
	for again := true; again; {
		again = false
		for _, f := range candidates {
			keys := keysOf[f]
			i := slices.IndexFunc(keys, func(key joinKey) bool { return joined[key].name != "" })
			if f.joined || i < 0 {
				continue
			}
			other := joined[keys[i]]
			f.joinWith(other.with)
			f.JoinsWith, again = other.name, true
			for _, key := range keys {
				joined[key] = other
			}
		}
	}
}

// joinWith gives the field a mask whose results equal those of another, which is Hash or KeepForm.
func (f *Field) joinWith(other mask.Kind) {
	f.joined, f.With = true, other // a year may then be an id
	if other == mask.Hash {
		f.With = f.joinable()
	}
}

// joinable returns the mask of a field that is joined. KeepForm equals the hash for text, integers and UUIDs.
func (f *Field) joinable() mask.Kind {
	if slices.ContainsFunc(f.Forms(), func(form mask.Form) bool { return form.Distinct() && !form.KeptBy(mask.Hash) }) {
		return mask.KeepForm
	}
	return mask.Hash
}

// keepForm gives the field a mask that keeps its forms: kind, if that does.
func (f *Field) keepForm(kind mask.Kind) {
	forms := f.Forms()
	switch is := func(name string) bool { return len(forms) > 0 && forms[0].Name == name }; {
	case kind == mask.Noise, kind == mask.Name, !slices.ContainsFunc(forms, func(form mask.Form) bool { return !form.KeptBy(kind) }):
		f.With = kind
	case is(formConstants):
		f.With, f.Constant = mask.Constant, f.constant()
		if f.Constant == "" {
			f.With = mask.Remove
		}
	case is(formSmall): // 1 is a month, a rank, a byte and an enum's ordinal
		f.With, f.Constant = mask.Constant, "1"
	case is(formEpoch):
		f.With, f.Constant = mask.Constant, forms[0].Example
	default:
		f.With = mask.KeepForm
	}
}

// hideDoubtful changes the mask of a field that is not known to be personal. Its readers may accept only some values,
// and may accept its absence.
func (f *Field) hideDoubtful() {
	switch {
	case f.Shape&mask.Number != 0 && f.Shape != mask.Number: // as in the list [8,1,"+01:00"]
		f.With = mask.Remove
	case f.Shape == mask.Number && f.With == mask.Hash && !f.identifies(): // a constant in place of an id would join the wrong record
		f.With, f.Constant = mask.Constant, "1"
	case f.With == mask.Hash && (f.mayBeEnum() || len(f.Forms()) == 0 && f.most(unknownDigits.MatchString)):
		f.With = mask.Remove
	}
}

// Days returns the parameter with which KeepForm moves a personal date as the date mask does. That would not keep keys distinct.
func (f *Field) Days() int {
	dated := func(form mask.Form) bool { return form.Name == mask.FormDate }
	if f.joined || len(f.Personal()) == 0 || !slices.ContainsFunc(f.Forms(), dated) {
		return 0
	}
	return mask.DefaultDays
}

// MaskPath returns the path that the field's mask needs.
func (f *Field) MaskPath() string {
	if f.With == mask.KeepForm && f.inDateList() {
		return strings.TrimSuffix(f.Path, Every)
	}
	return f.Path
}
