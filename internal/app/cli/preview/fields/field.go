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
	Unsearched []string   // the masks that could not look into it in some record

	Realistic mask.Kind // the mask to suggest in place of hash, if any
	JoinsWith string    // the hashed field for whose sake Realistic is empty
	Unread    mask.Kind // a realistic mask that hashed one of its values

	types, tags, kinds []string // sorted; kinds are those of personalValue
	values             map[string]bool
	count              int // of values that are not empty
	shapes             shape
	cards, cardLike    int  // numbers that pass as a card's, and all with such digits
	paired             bool // a sibling's value is its name
	envelope           envelope
	repeats            []*Field // between a key's field and those that always equal it
	inferred           string   // why other fields make it personal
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
	f.Unread = cmp.Or(f.Unread, seen.Unread)
	f.Unsearched = union(f.Unsearched, seen.Unsearched...)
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
	if !plainTypes[seen.Type] && !f.values[seen.Value] {
		f.shapes, f.kinds = f.shapes|shapeOf(seen.Value), union(f.kinds, personalValue(seen.Value))
	}
	f.remember(seen.Value)
}

func (f *Field) remember(value string) {
	if f.values == nil {
		f.values = map[string]bool{}
	}
	if len(f.values) < maxValues {
		f.values[strings.Clone(value[:min(len(value), maxValueBytes)])] = true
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
		f.remember(value)
	}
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

// Word returns the field's name without its case and separators. Of a dotted name it takes the last part.
func (f *Field) Word() string {
	name := f.name()
	return strings.Join(words(name[strings.LastIndexByte(name, '.')+1:]), "")
}

// Unit returns what the date mask needs to read the field, if it is a number.
func (f *Field) Unit() string {
	if strings.HasSuffix(strings.TrimSuffix(f.Path, ".$numberLong"), ".$date") { // MongoDB's
		return "millis"
	}
	return ""
}
