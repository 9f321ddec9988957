package fields

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"lockstep/internal/rules/mask"
)

// Personal returns why the field looks personal, or nothing. The reasons hold no record content.
func (f *Field) Personal() (why []string) {
	if f.envelope == noEnvelope && (personalPath(f.Path) || f.shapes&^shapeID != 0 && endsIn(roles, f.name())) {
		why = append(why, "name")
	}
	for _, tag := range f.tags {
		if personalTag(tag) {
			why = append(why, "tag "+tag)
		}
	}
	for _, t := range f.types {
		if personalName("", t) {
			why = append(why, "type "+t)
		}
	}
	if f.envelope != changeEvent {
		for _, kind := range f.kinds {
			why = append(why, "value: "+kind)
		}
		if 2*f.cards > f.cardLike && !slices.Contains(f.kinds, "card number") { // every tenth random id passes as one
			why = append(why, "value: card number")
		}
		if f.holdsUserNames() {
			why = append(why, "value: user name")
		}
	}
	if f.inferred != "" {
		why = append(why, f.inferred)
	}
	return why
}

var (
	userName = regexp.MustCompile(`^\pL[._]?\p{Ll}+([._-]?\pL\p{Ll}*){0,2}[._-]?\d{0,4}$`)
	serialID = regexp.MustCompile(`^(\pL+[_-]|\pL{1,4})\d+$`)
)

// rowWords lead to a record's own fields, so an id after them may be anyone's.
var rowWords = set(`key value headers payload before after data old`)

// holdsUserNames reports whether the id of a user, or of the record itself, is one that people choose, unlike cus_17.
func (f *Field) holdsUserNames() bool {
	w := words(Root(f.Path) + " " + strings.Join(names(f.Path), " "))
	if len(w) < 2 || w[len(w)-1] != "id" || !has(roles, w[len(w)-2]) && !rowWords[w[len(w)-2]] || f.envelope != noEnvelope || !f.most(userName.MatchString) {
		return false
	}
	stems := map[string]bool{}
	for value := range f.values {
		stems[strings.TrimRight(value, "0123456789")] = true
	}
	return len(stems) > 2 || !f.most(func(value string) bool { return serialID.MatchString(value) || familiar(value) })
}

// Opaque returns why the field's content cannot be judged and its hash would be of no use, or "".
func (f *Field) Opaque() string {
	switch {
	case f.InMap:
		return "map"
	case f.paired && f.envelope == noEnvelope:
		return "a pair of name and value"
	case f.Encloses && (f.count == 0 || f.Shape&^(mask.Number|mask.Boolean) != 0):
		return "not always a single value"
	case f.envelope != noEnvelope:
		return ""
	case f.Empty():
		return "no value seen"
	case slices.Contains(f.types, "json"), slices.Contains(f.types, "bytes"), f.shapes == shapeEncoded:
		return "encoded content"
	}
	return ""
}

// Maskable reports whether a mask can give a doubtful field a value of its form.
func (f *Field) Maskable() bool {
	brokenJSON := slices.ContainsFunc(f.Values(), func(s string) bool { return s[0] == '{' || s[0] == '[' })
	return f.With != mask.Remove && !brokenJSON
}

// minVaried is from how many different values text is not taken for a fixed set of choices.
const minVaried = 5

// Doubt returns why the field might hold personal data even if none was recognized, or "".
func (f *Field) Doubt() string {
	if why := f.Opaque(); why != "" || f.envelope != noEnvelope {
		return why
	}
	return cmp.Or(f.textDoubt(), f.valueDoubt(), f.nameDoubt())
}

func (f *Field) textDoubt() string {
	switch {
	case !slices.ContainsFunc(f.contentTypes(), func(t string) bool { return !plainTypes[t] && t != "uuid" }):
	case f.count == 0:
		return "no value seen"
	case f.Shape&mask.Encoded != 0: // to allow it would allow any document in its place
		return "encoded content"
	case f.isLabel():
	case f.shapes&(shapeFree|shapeEncoded) != 0, endsIn(freeText, f.name()), f.Path == mask.RootValue && f.shapes != shapeID:
		return "free text"
	case f.shapes&shapeCode != 0 && !endsIn(codeNames, f.name()) && len(f.values) >= max(minVaried, min(f.count, maxValues)/4):
		return "text with many different values"
	}
	return ""
}

var (
	shortText   = regexp.MustCompile(`^[\pL\d][\pL\d &'/().,+-]{0,59}$`)
	productName = regexp.MustCompile(`\b(product|item|plan|brand|category|variant)s? (name|title)$`)
)

// isLabel reports whether text with spaces is a product's name, or one of a few choices such as "In Progress".
func (f *Field) isLabel() bool {
	if f.shapes&shapeFree == 0 || !f.all(shortText.MatchString) {
		return false
	}
	return productName.MatchString(strings.Join(words(strings.Join(names(f.Path), " ")), " ")) ||
		endsIn(choices, f.name()) && (f.repeatsValues() || f.all(familiar))
}

var (
	// vagueWords do not say what a value is.
	vagueWords = set(`value val data number num no ref reference identifier instrument to from target source input output result date since
		account routing sender recipient id`)
	idWords     = set(`id uuid`)
	endsInParty = regexp.MustCompile(`(sender|recipient|from|to)id$`) // messengers know their users by phone number
	longNumber  = regexp.MustCompile(`^\d{9,}$`)
	generatedID = regexp.MustCompile(`^\d{17,}$`)                                          // longer than any phone or card number
	epochTime   = regexp.MustCompile(`^1[4-9]\d{8}(\d{3}){0,3}$|^2[01]\d{8}(\d{3}){0,3}$`) // from 2014 to 2039
	coordinate  = regexp.MustCompile(`^-?([1-9]\d?|1[0-7]\d)\.\d{4,8}$`)
	oldDate     = regexp.MustCompile(`^(19\d\d|200\d)-?(0[1-9]|1[0-2])-?([0-2]\d|3[01])(T00:00:00Z)?$`)
)

// valueDoubt judges the numbers and dates of a field whose name does not explain them. A key has the name of the field that it repeats.
func (f *Field) valueDoubt() string {
	explains := func(w string) bool { return len(w) > 1 && !has(vagueWords, w) }
	switch {
	case f.Path == mask.RootValue, f.isWholeKey() && (len(f.repeats) > 0 || f.most(generatedID.MatchString)):
	case !f.isWholeKey() && (endsIn(idWords, f.name()) && !endsInParty.MatchString(f.Word()) || slices.ContainsFunc(words(f.name()), explains)):
	case f.most(func(v string) bool { return longNumber.MatchString(v) && !epochTime.MatchString(v) }):
		return "long numbers, as of a phone or an account"
	case f.most(coordinate.MatchString):
		return "numbers like coordinates"
	case f.most(oldDate.MatchString):
		return "dates like birthdays"
	}
	return ""
}

// nameDoubt spares an id that is a UUID or a short number, whatever it refers to.
func (f *Field) nameDoubt() string {
	isID := endsIn(idWords, f.name()) && f.shapes&^shapeID == 0 && !f.most(longNumber.MatchString)
	if !isID && slices.ContainsFunc(names(f.Path), func(name string) bool { return !familiar(name) }) {
		return "unknown name"
	}
	return ""
}
