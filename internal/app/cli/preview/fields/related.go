package fields

import (
	"maps"
	"slices"
	"strings"

	"lockstep/internal/rules"
	"lockstep/internal/rules/mask"
)

// keyPair is the paths of a field in the key and of one outside it.
type keyPair struct{ key, other string }

func (v *Inventory) compareWithKey(record []rules.Field) {
	if v.equal == nil {
		v.equal = map[keyPair]int{}
	}
	inKey := map[string][]string{}
	for _, f := range record {
		if Root(f.Path) == mask.RootKey && f.Value != "" && f.Type != "boolean" {
			inKey[f.Value] = union(inKey[f.Value], f.Path)
		}
	}
	for _, f := range record {
		if Root(f.Path) != mask.RootKey {
			for _, path := range inKey[f.Value] {
				v.equal[keyPair{path, f.Path}]++
			}
		}
	}
}

// linkKey links each field of the key with those that it repeats: those that equal it in most records. Small numbers are equal by
// chance, so if one of them has the same name, the others do not count.
func (v *Inventory) linkKey() {
	equal := map[*Field][]*Field{}
	for p, times := range v.equal {
		key, other := v.find(p.key), v.find(p.other)
		if key != nil && other != nil && other.field.envelope != changeEvent && 2*times > min(key.field.count, other.field.count) {
			equal[key.field] = append(equal[key.field], other.field)
		}
	}
	byPath := func(a, b *Field) int { return strings.Compare(a.Path, b.Path) }
	for _, key := range slices.SortedFunc(maps.Keys(equal), byPath) {
		sameName := func(f *Field) bool { return strings.EqualFold(f.name(), key.name()) }
		named := slices.ContainsFunc(equal[key], sameName)
		for _, f := range slices.SortedFunc(slices.Values(equal[key]), byPath) {
			if !named || sameName(f) {
				key.repeats, f.repeats = append(key.repeats, f), append(f.repeats, key)
			}
		}
	}
}

// InKey reports whether the field is part of the key, or the key repeats it.
func (f *Field) InKey() bool {
	return Root(f.Path) == mask.RootKey || len(f.repeats) > 0 || f.Twin != nil && len(f.Twin.repeats) > 0
}

// isWholeKey reports whether the field is a key without a name.
func (f *Field) isWholeKey() bool { return f.Path == mask.RootKey || f.Path == "key.payload" }

// origin is a field of a topic.
type origin struct{ topic, path string }

// Infer marks the fields that share values with personal ones, in any of the topics. If only one of them were hashed, the other would
// show the value, and they would no longer join. A doubtful key counts as personal, since it cannot be removed.
func Infer(topics map[string][]*Field) {
	names := slices.Sorted(maps.Keys(topics))
	known, done := newIndex[origin](), map[*Field]bool{}
	var spread func(topic string, f *Field, why string)
	spread = func(topic string, f *Field, why string) {
		if f == nil || done[f] {
			return
		}
		if done[f] = true; len(f.Personal()) == 0 {
			f.inferred = why
		}
		if f.searchable() {
			for value := range f.values {
				if !commonWord(value) {
					known.add(value, origin{topic, f.Path})
				}
			}
		}
		spread(topic, f.Twin, why)
		for _, other := range f.repeats {
			spread(topic, other, "equals "+f.Path)
		}
	}
	mark := func(reason func(topic string, f *Field) string) (marked bool) {
		for _, topic := range names {
			for _, f := range topics[topic] {
				if done[f] {
					continue
				}
				if why := reason(topic, f); why != "" {
					spread(topic, f, why)
					marked = true
				}
			}
		}
		return marked
	}
	mark(func(_ string, f *Field) string { return strings.Join(f.Personal(), ", ") })
	for again := true; again; {
		again = mark(func(topic string, f *Field) string { return f.shares(topic, known) }) ||
			mark(func(_ string, f *Field) string { return f.doubtfulKey() })
	}
}

// commonWord reports whether a value is one such as "other" or "online", which unrelated fields share.
func commonWord(value string) bool { return familiarWord(strings.ToLower(value)) }

func (f *Field) searchable() bool { return f.envelope != changeEvent && f.Type() != "enum" }

func (f *Field) doubtfulKey() string {
	switch {
	case f.InKey() && f.Doubt() != "":
		return "in the key: " + f.Doubt()
	case f.isWholeKey() && f.shapes&^shapeID != 0 && len(f.repeats) == 0:
		return "text without a name to judge by"
	}
	return ""
}

// shares names a personal field whose value f holds. Short numbers and dates count only if most of f's values are such.
func (f *Field) shares(topic string, known index[origin]) string {
	if !f.searchable() {
		return ""
	}
	weak := 0
	for _, text := range f.Values() {
		for value, from := range known.in(text) {
			if plainWord.MatchString(value) && endsIn(choices, f.name()) { // such as a colour that is also a surname
				continue
			}
			if len(value) < minDistinct && number.MatchString(value) || instant.MatchString(value) {
				if weak++; 2*weak <= len(f.values) {
					continue
				}
			}
			if from.topic != topic {
				return "holds " + from.path + " of " + from.topic
			}
			return "holds " + from.path
		}
	}
	return ""
}
