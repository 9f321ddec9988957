package fields

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"lockstep/internal/base/xslices"
	"lockstep/internal/rules"
	"lockstep/internal/rules/mask"
)

// How much of a field's values is remembered.
const (
	maxValues     = 500
	maxValueBytes = 256
)

// Field is what a topic's sample holds at one path.
type Field struct {
	Path       string     // without record content
	Clear      bool       // the rule left it unchanged in some record
	Masked     bool       // a mask changed it in some record
	Replaced   bool       // it arrived with another value in some record
	InMap      bool       // names in its path are data
	Encloses   bool       // other records have fields in it
	Twin       *Field     // before.X of after.X in a change event, and the reverse
	Unseen     bool       // only Twin was in the sample
	Shape      mask.Shape // of its values, or else those of its declared type
	Stray      bool       // the rule removed it from some record for its shape
	Required   bool       // it has a value wherever its object is, so a reader may demand it
	Containers []string   // the paths of the required objects and lists that it is in, or is, from the outside in

	With      mask.Kind // the mask to suggest for a personal or doubtful field
	Constant  string    // of With
	JoinsWith string    // the field for whose sake With is no realistic mask
	Unread    mask.Kind // a realistic mask that hashed one of its values

	types, tags, kinds []string       // sorted; kinds are those of personalValue
	values             map[string]int // with how often each was seen
	seenForms
	declared         bool // by a schema
	count            int  // of values that are not empty
	shapes           shape
	cards, cardLike  int  // numbers that pass as a card's, and all with such digits
	paired           bool // a sibling's value is its name
	envelope         envelope
	repeats          []*Field            // between a key's field and those that always equal it
	inferred         string              // why other fields make it personal
	joined           bool                // its mask must give the same results as that of a key
	namesPerson      bool                // it tells whom a record is about
	tellsType        bool                // it tells which class a record is
	holders          map[string][]string // a few of the persons that have each value
	holdsIdentifiers bool                // it shares a value with a field that identifies persons
}

func union(sorted []string, more ...string) []string {
	for _, s := range more {
		if i, found := slices.BinarySearch(sorted, s); !found && s != "" {
			sorted = slices.Insert(sorted, i, s)
		}
	}
	return sorted
}

var (
	// plainTypes cannot hold text.
	plainTypes = set(`integer number boolean enum decimal date time timestamp duration`)
	// emptyTypes are those of places without content or schema.
	emptyTypes = set(`null object list`)
)

func (f *Field) add(seen rules.Field) {
	if seen.Stray { // it does not arrive, and says nothing about the values that do
		f.Stray = true
		return
	}
	f.types, f.tags = union(f.types, seen.Type), union(f.tags, seen.Tags...)
	f.Clear, f.Masked, f.InMap = f.Clear || seen.With == "", f.Masked || seen.Mask != "", f.InMap || seen.InMap
	f.Replaced = f.Replaced || seen.With != "" && seen.With != mask.Remove
	f.Unread, f.declared = cmp.Or(f.Unread, seen.Unread), f.declared || seen.Declared
	if seen.Value != "" && f.count == 0 {
		f.Shape = 0
	}
	if seen.Value != "" || f.count == 0 {
		f.Shape |= seen.Shape
	}
	if seen.Value == "" {
		return
	}
	if seen.Shape == mask.Number && cardNumber.MatchString(seen.Value) {
		f.cardLike++
		if luhn(seen.Value) {
			f.cards++
		}
	}
	f.count++
	if !plainTypes[seen.Type] && f.values[seen.Value] == 0 {
		f.shapes, f.kinds = f.shapes|shapeOf(seen.Value), union(f.kinds, personalValue(seen.Value))
	}
	if f.values[seen.Value] == 0 || seen.Result != nil || seen.List != "" || len(f.lists) > 0 {
		f.addForm(seen)
	}
	f.remember(seen.Value, f.values[seen.Value]+1)
}

func (f *Field) remember(value string, times int) {
	if f.values == nil {
		f.values, f.holders = map[string]int{}, map[string][]string{}
	}
	if value = value[:min(len(value), maxValueBytes)]; len(f.values) < maxValues || f.values[value] > 0 {
		f.values[strings.Clone(value)] = max(times, f.values[value])
	}
}

// learn adds what is known of another field's content.
func (f *Field) learn(o *Field) {
	f.types, f.tags, f.kinds = union(f.types, o.types...), union(f.tags, o.tags...), union(f.kinds, o.kinds...)
	switch {
	case f.count == 0 && o.count > 0:
		f.Shape = o.Shape
	case f.count == 0 || o.count > 0:
		f.Shape |= o.Shape
	}
	f.cards, f.cardLike, f.paired = max(f.cards, o.cards), max(f.cardLike, o.cardLike), f.paired || o.paired
	f.count, f.shapes, f.InMap = max(f.count, o.count), f.shapes|o.shapes, f.InMap || o.InMap
	for _, value := range o.Values() {
		f.remember(value, o.values[value])
		f.holders[value] = union(f.holders[value], o.holders[value]...)
	}
	f.learnForms(o)
}

// Values returns some of the field's distinct values, sorted. Long ones are cut.
func (f *Field) Values() []string { return slices.Sorted(maps.Keys(f.values)) }

func (f *Field) contentTypes() []string {
	return slices.DeleteFunc(slices.Clone(f.types), func(t string) bool { return emptyTypes[t] })
}

// Empty reports whether the field has no schema, and was always null, {} or [].
func (f *Field) Empty() bool { return len(f.contentTypes()) == 0 }

// Type returns such as "string" or "integer|string".
func (f *Field) Type() string {
	if f.Empty() {
		return strings.Join(f.types, "|")
	}
	return strings.Join(f.contentTypes(), "|")
}

// name returns the last name in the path.
func (f *Field) name() string {
	if all := names(f.Path); len(all) > 0 {
		return all[len(all)-1]
	}
	return Root(f.Path)
}

// most reports whether more than half of the field's distinct values are of a kind.
func (f *Field) most(is func(string) bool) bool {
	return 2*len(xslices.Filter(f.Values(), is)) > len(f.values)
}

// all reports whether each of the field's distinct values is of a kind.
func (f *Field) all(is func(string) bool) bool {
	return len(xslices.Filter(f.Values(), is)) == len(f.values)
}

// Word returns the field's name without its case and separators. Of a dotted name it takes the last part.
func (f *Field) Word() string {
	name := f.name()
	return strings.Join(words(name[strings.LastIndexByte(name, '.')+1:]), "")
}

// HasTag reports whether the field's schema gives it a tag.
func (f *Field) HasTag(tag string) bool { return slices.Contains(f.tags, tag) }
