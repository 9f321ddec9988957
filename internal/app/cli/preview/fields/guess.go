package fields

import (
	"slices"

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
	if f.envelope != debezium {
		for _, kind := range f.kinds {
			why = append(why, "value: "+kind)
		}
	}
	if f.inferred != "" {
		why = append(why, f.inferred)
	}
	return why
}

// Opaque returns why the field's content cannot be judged and its hash would be of no use, or "".
func (f *Field) Opaque() string {
	switch {
	case f.InMap:
		return "map"
	case f.Encloses:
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

// minVaried is from how many different values text is not taken for a fixed set of choices.
const minVaried = 5

// Doubt returns why the field might hold personal data even if none was recognized, or "".
func (f *Field) Doubt() string {
	text := slices.ContainsFunc(f.contentTypes(), func(t string) bool { return !plainTypes[t] && t != "uuid" })
	switch why := f.Opaque(); {
	case why != "", !text, f.envelope != noEnvelope:
		return why
	case f.count == 0:
		return "no value seen"
	case f.shapes&(shapeFree|shapeEncoded) != 0, endsIn(freeText, f.name()), f.Path == mask.RootValue && f.shapes != shapeID:
		return "free text"
	case f.shapes&shapeCode != 0 && !endsIn(codeNames, f.name()) && len(f.values) >= max(minVaried, min(f.count, maxValues)/4):
		return "text with many different values"
	}
	return ""
}
