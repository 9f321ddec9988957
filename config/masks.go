package config

import (
	"reflect"
	"slices"
	"strings"

	"lockstep/internal/rules/mask"
)

// Mask replaces the fields of a record that Field or Tag names.
type Mask struct {
	Field string `yaml:"field" json:"field"`
	With  string `yaml:"with" json:"with"`   // remove, constant, last, hash, email, name, phone, date, noise, form
	Value string `yaml:"value" json:"value"` // for constant
	N     int    `yaml:"n" json:"n"`         // for last

	// Unset, these are left out of the JSON, so that Config.Digest agrees with versions that lack them.
	Tag      string  `yaml:"tag,omitempty" json:"tag,omitempty"`           // in place of Field: the fields that have this tag in their schema
	Optional bool    `yaml:"optional,omitempty" json:"optional,omitempty"` // a schema may lack Field
	Days     int     `yaml:"days,omitempty" json:"days,omitempty"`         // for date and form: the largest shift; for date, 0 is 30
	Unit     string  `yaml:"unit,omitempty" json:"unit,omitempty"`         // for date: what a number without a logical type counts
	Fraction float64 `yaml:"fraction,omitempty" json:"fraction,omitempty"` // for noise: the largest change; 0 is 0.1
}

func (m Mask) needsKey() bool { return mask.Kind(m.With).Hashes() }

func maskKeys() []Key {
	const mask = "links[].rules[].mask[]"
	return []Key{
		{Path: mask, Type: TypeSection,
			Help: "One mask, and the fields that it changes."},
		{Path: mask + ".field", Type: TypeText, Example: "value.email", Allowed: "a path such as key, headers.ip, value.cards[*].no or value.**.email",
			check:  checkField,
			Help:   "Path of the field to mask, in the record's key, value or headers.",
			Advice: "Required unless tag selects the fields."},
		{Path: mask + ".with", Type: TypeEnum, Required: true, Example: "remove", Values: []string{"remove", "constant", "last", "hash", "email", "name", "phone", "date", "noise", "form"},
			Help:   "What the field becomes: removed, a constant, its last n characters, a keyed hash of the same type, a realistic value, or another value of the same form.",
			Advice: "Use hash for identifiers, and form or a realistic value where staging parses the field; these need mask_key."},
		{Path: mask + ".value", Type: TypeText, Allowed: "text, number or boolean",
			Help:   "Value that the constant mask writes in place of the field's own.",
			Advice: "Required with constant; choose one that the field's schema accepts."},
		{Path: mask + ".n", Type: TypeInt, Default: "0", Min: 0, Max: 1000, Allowed: "1 to 1000",
			Help:   "Number of characters or digits that the last mask keeps at the end of the field.",
			Advice: "Required with last, such as 4 for a card number."},
		{Path: mask + ".tag", Type: TypeText, Allowed: "a schema's tag such as PII",
			Help:   "Selects every field that has this tag in the record's schema.",
			Advice: "Use it in place of field if your schemas mark personal data."},
		{Path: mask + ".optional", Type: TypeBool, Default: "false",
			Help:   "Copy records whose schema lacks the field, where the lane would otherwise stop.",
			Advice: "Turn it on if only some versions of the schema have it; after a rename, mask both names."},
		{Path: mask + ".days", Type: TypeInt, Default: "0", Min: 0, Max: 3650, Allowed: "1 to 3650, or 0 for 30",
			Help:   "Largest number of days by which the date mask moves a date, earlier or later; 0 means 30.",
			Advice: "Raise it to hide more; dates that are joined need the same number. With it, form moves dates in other spellings alike."},
		{Path: mask + ".unit", Type: TypeText, Allowed: "days, seconds, millis, micros, nanos, or empty",
			check:  oneOf("days", "seconds", "millis", "micros", "nanos"),
			Help:   "What a number counts since 1970, for the date mask on a field whose schema does not say.",
			Advice: "Set it for dates that are plain numbers, which are otherwise hashed."},
		{Path: mask + ".fraction", Type: TypeFraction, Default: "0", Allowed: "a number above 0 and at most 1, or 0 for 0.1",
			Help:   "Largest change that the noise mask makes, as a fraction of the number; 0 means 0.1.",
			Advice: "Raise it to hide more; numbers that must stay equal need the same fraction."},
	}
}

// checkMask checks that a mask has a field or a tag, and the parameter that it needs, and no other.
func (l *loader) checkMask(at path, m Mask) {
	s := section{l, at, reflect.ValueOf(m)}
	if s.absent("tag") {
		s.require("field")
	}
	s.atMostOne("field", "tag")
	if m.With == "" {
		return // reported as missing or unknown
	}
	switch {
	case m.With == "constant" && !l.has(at.add("value")):
		l.reject(at.add("value"), "is missing", `the constant, such as redacted, 0, false or ""`)
	case m.With != "constant" && m.Value != "":
		l.reject(at.add("value"), "has no effect with "+m.With, "only with constant")
	}
	switch {
	case m.With == "last" && m.N == 0:
		l.reject(at.add("n"), "is missing or 0", "the number of characters to keep, at least 1")
	case m.With != "last" && m.N != 0:
		l.reject(at.add("n"), "has no effect with "+m.With, "only with last")
	}
	for _, p := range []struct {
		key, with string
		set       bool
	}{{"days", "date or form", m.Days != 0}, {"unit", "date", m.Unit != ""}, {"fraction", "noise", m.Fraction != 0}} {
		if p.set && !slices.Contains(strings.Split(p.with, " or "), m.With) {
			l.reject(at.add(p.key), "has no effect with "+m.With, "only with "+p.with)
		}
	}
}
