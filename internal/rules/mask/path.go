// Package mask selects fields of a record by their paths and replaces their values. It knows no record format.
package mask

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// The parts of a record, with which every path starts.
const (
	RootKey     = "key"
	RootValue   = "value"
	RootHeaders = "headers"
)

// MaxDepth is how deep objects and lists may be nested in a record, and how many steps a path may have.
const MaxDepth = 100

// Path selects fields: value.email, value.cards[*].no, value["a.b"], value.**.email, value.after[json].id, key,
// headers.trace-id.
type Path struct {
	text   string
	steps  []step // the first one is the root
	shapes Shape  // that an entry of allow names
}

type step struct {
	name     string
	every    bool     // [*]: each element of a list, or each value of a map
	deep     bool     // after **: any number of objects may come first
	tag      bool     // name is a tag of the field
	document Document // the step leads into it
}

// TagPath selects the fields of the key and the value that their schema gives a tag.
func TagPath(tag string) Path {
	return Path{text: "tag " + tag, steps: []step{{}, {name: tag, deep: true, tag: true}}}
}

// Child returns the text of a path that selects a named field of parent. A name that no path can hold becomes [*].
func Child(parent, name string) string {
	switch {
	case name != "" && !strings.ContainsFunc(name, unusual) && (parent == RootHeaders || !strings.Contains(name, ".")):
		return parent + "." + name
	case !strings.Contains(name, `"]`):
		return parent + `["` + name + `"]`
	case !strings.Contains(name, "']"):
		return parent + "['" + name + "']"
	}
	return parent + "[*]"
}

// unusual reports whether a name with the character needs quotes. A mask with a stray one would leave its field unmasked.
func unusual(r rune) bool {
	return strings.ContainsRune(`*[]"',`, r) || unicode.IsSpace(r) || !unicode.IsPrint(r)
}

// ParsePath reads a path. All that follows "headers." is one header's name.
func ParsePath(text string) (Path, error) {
	root, rest := cutName(text)
	if root != RootKey && root != RootValue && root != RootHeaders {
		return Path{}, errors.New("it must start with key, value or headers")
	}
	p := Path{text: text, steps: []step{{name: root}}}
	for rest != "" {
		s, after, err := parseStep(rest, root == RootHeaders)
		if err != nil {
			return Path{}, fmt.Errorf("at character %d: %w", len([]rune(text))-len([]rune(rest))+1, err)
		}
		p.steps, rest = append(p.steps, s), after
		if len(p.steps) > MaxDepth {
			return Path{}, fmt.Errorf("it has more than %d steps", MaxDepth)
		}
	}
	switch documents := len(slices.DeleteFunc(slices.Clone(p.steps), func(s step) bool { return s.document == 0 })); {
	case root == RootHeaders && (len(p.steps) > 2 || documents > 0):
		return Path{}, errors.New("a header has no fields; name the whole header")
	case documents > MaxDocuments:
		return Path{}, fmt.Errorf("it leads into more than %d documents", MaxDocuments)
	}
	return p, nil
}

// cutName splits text before its first dot or bracket.
func cutName(text string) (name, rest string) {
	if i := strings.IndexAny(text, ".["); i >= 0 {
		return text[:i], text[i:]
	}
	return text, ""
}

func parseStep(text string, header bool) (s step, rest string, err error) {
	switch {
	case strings.HasPrefix(text, ".**") && !header:
		if text = text[3:]; text == "" || strings.HasPrefix(text, ".**") || strings.HasPrefix(text, "[*]") || DocumentAt(text) != 0 {
			return step{}, "", errors.New("a name must follow **, as in value.**.email")
		}
		s, rest, err = parseStep(text, header)
		s.deep = true
		return s, rest, err
	case strings.HasPrefix(text, "[*]"):
		return step{every: true}, text[3:], nil
	case DocumentAt(text) != 0:
		d := DocumentAt(text)
		return step{document: d}, text[len(d.String()):], nil
	case strings.HasPrefix(text, `["`), strings.HasPrefix(text, "['"):
		name, rest, ok := strings.Cut(text[2:], text[1:2]+"]")
		if !ok {
			return step{}, "", fmt.Errorf("the closing %s] is missing", text[1:2])
		}
		return step{name: name}, rest, nil
	case text[0] != '.':
		return step{}, "", errors.New(`expected .name, ["name"], [*], [json], [base64] or [any]`)
	}
	name, rest := cutName(text[1:])
	if header {
		name, rest = text[1:], ""
	}
	switch {
	case name == "":
		return step{}, "", errors.New("a name is missing after the dot")
	case strings.ContainsFunc(name, unusual):
		return step{}, "", errors.New(`write a name with spaces, quotes, commas, brackets or * as ["name"], and all elements as [*]`)
	}
	return step{name: name}, rest, nil
}

// String returns the path as it was written.
func (p Path) String() string { return p.text }

// Entry returns the path with the shapes that it allows.
func (p Path) Entry() string {
	if p.shapes == 0 {
		return p.text
	}
	return p.text + " as " + p.shapes.String()
}

// Shapes returns those that an entry of allow names, or 0.
func (p Path) Shapes() Shape { return p.shapes }

// StartsInDocument reports whether the key or value is itself a document.
func (p Path) StartsInDocument() bool { return !p.Whole() && p.steps[1].document != 0 }

// EndsInDocument reports whether the path names no field of its last document.
func (p Path) EndsInDocument() bool { return p.steps[len(p.steps)-1].document != 0 }

// Root returns RootKey, RootValue or RootHeaders, and "" for a tag.
func (p Path) Root() string { return p.steps[0].name }

// Whole reports whether the path selects its root and not a part of it.
func (p Path) Whole() bool { return len(p.steps) == 1 }

// AnyDepth reports whether the path has ** or is a tag's.
func (p Path) AnyDepth() bool {
	return slices.ContainsFunc(p.steps, func(s step) bool { return s.deep })
}

func (p Path) startsAt(root string) bool {
	return p.Root() == root || p.Root() == "" && root != RootHeaders
}

// Overlaps reports whether one path can select the other's field, or something that contains it. A path of any depth gives way
// to others, so it overlaps only itself.
func (p Path) Overlaps(o Path) bool {
	if p.AnyDepth() || o.AnyDepth() {
		return slices.Equal(p.steps, o.steps)
	}
	for i := range min(len(p.steps), len(o.steps)) {
		if a, b := p.steps[i], o.steps[i]; a.document != b.document || !a.every && !b.every && a.name != b.name {
			return false
		}
	}
	return true
}

// Fields names the fields of an object that are needed, and of each what is needed in turn. For a list it also
// names the indexes that are needed, and applies to each of those elements. Nil stands for everything.
type Fields map[string]Fields

// Has reports whether a field is needed.
func (f Fields) Has(name string) bool {
	_, ok := f[name]
	return ok || f == nil
}

// HasElement reports whether an element of a list is needed.
func (f Fields) HasElement(index int) bool { return f == nil || f.Has(strconv.Itoa(index)) }
