package fields

import (
	"cmp"
	"maps"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"lockstep/internal/rules"
	"lockstep/internal/rules/mask"
)

// seenForms is what the values of a field show one by one. Its maps are by the examples of the forms.
type seenForms struct {
	forms, lists map[string]mask.Form // of the values, and of the lists that they are in
	unlisted     bool                 // some value is in no list with a form
	changes      map[string]Change
	results      []string // some of those of its mask
}

// Change says that a mask's result lacks the form of its field. It holds no record content.
type Change struct {
	Path    string `json:"path"`
	From    string `json:"from"`
	Example string `json:"example"` // of From
	To      string `json:"to"`
}

// The forms that only all values of a field show.
const (
	formConstants = "one of a few constants"
	formSmall     = "a small integer"
	formEpoch     = "a time since 1970"
	formContainer = "an object or a list around it"
)

// formedTypes say nothing of a value's form.
var formedTypes = set(`string integer number boolean`)

func (s *seenForms) prepare() {
	if s.forms == nil {
		s.forms, s.lists, s.changes = map[string]mask.Form{}, map[string]mask.Form{}, map[string]Change{}
	}
}

func (s *seenForms) addForm(seen rules.Field) {
	if !formedTypes[seen.Type] {
		return
	}
	s.prepare()
	form, list := mask.FormOf(seen.Value), mask.FormOf(seen.List)
	if seen.Type != "string" && form.Name != mask.FormDate { // a hash keeps the type of a number or a boolean
		form.Masks = []mask.Kind{mask.Hash}
	}
	if other, known := s.forms[form.Example]; known && !other.KeptBy(mask.Hash) {
		form = other
	}
	s.forms[form.Example] = form
	if list.Name == mask.FormText {
		s.unlisted = true
	} else {
		s.lists[list.Example] = list
	}
	r := seen.Result
	if r == nil || r.Type == "null" {
		return
	}
	if !list.Fits(r.List) && (r.Path == seen.Path || r.Type == "list") {
		s.changes[list.Example] = Change{To: "another list"}
	}
	if r.Path != seen.Path {
		if r.Value != "" {
			s.changes[""] = Change{From: formContainer, Example: `{"a":1}`, To: "a single value"}
		}
		return
	}
	if !form.Fits(r.Value) {
		s.changes[form.Example] = Change{To: mask.FormOf(r.Value).Name}
	}
	if len(s.results) < maxValues {
		s.results = union(s.results, cmp.Or(r.Value[:min(len(r.Value), maxValueBytes)], `""`))
	}
}

func (s *seenForms) learnForms(o *Field) {
	s.prepare()
	maps.Copy(s.forms, o.forms)
	maps.Copy(s.lists, o.lists)
	s.unlisted = s.unlisted || o.unlisted
}

// inDateList reports whether the field's values are the parts of dates or times, as in [1990,1,31].
func (f *Field) inDateList() bool { return len(f.lists) > 0 && !f.unlisted }

var smallInteger = regexp.MustCompile(`^-?\d{1,3}$`)

// Forms returns what a typed reader would parse the field as. Plain text is no form.
func (f *Field) Forms() []mask.Form {
	switch unit := f.Unit(); {
	case len(f.forms) == 0:
		return nil
	case f.inDateList():
		return sortedForms(f.lists)
	case f.envelope == typeName:
		return []mask.Form{{Name: formConstants, Example: "com.example.Order", Fits: f.hasValue}}
	case f.holdsConstants():
		return []mask.Form{{Name: formConstants, Example: "ACTIVE", Fits: f.hasValue}}
	case f.all(smallInteger.MatchString) && !f.identifies():
		return []mask.Form{{Name: formSmall, Example: "12", Fits: within(math.MaxInt16)}}
	case unit != "":
		example := strconv.FormatFloat(17e8*perSecond[unit], 'f', 0, 64)
		return []mask.Form{{Name: formEpoch, Example: example, Fits: within(lastTime * perSecond[unit]), Masks: []mask.Kind{mask.Date}}}
	}
	all := sortedForms(f.forms)
	byChance := !f.most(isDate) || f.identifies() || f.isAmount()
	return slices.DeleteFunc(all, func(form mask.Form) bool {
		return form.Name == mask.FormText || form.Name == mask.FormLetter && (len(all) > 1 || f.InKey() || f.joined) ||
			form.Name == mask.FormDate && byChance && number.MatchString(form.Example)
	})
}

func (f *Field) hasValue(s string) bool { return f.values[s] > 0 }

func isDate(s string) bool { return mask.FormOf(s).Name == mask.FormDate }

func sortedForms(byExample map[string]mask.Form) []mask.Form {
	return slices.SortedFunc(maps.Values(byExample), func(a, b mask.Form) int { return strings.Compare(a.Example, b.Example) })
}

func within(limit float64) func(string) bool {
	return func(s string) bool {
		v, err := strconv.ParseFloat(s, 64)
		return err == nil && math.Abs(v) <= limit
	}
}

// Change returns how the field's mask has changed its form, if it has.
func (f *Field) Change() (Change, bool) {
	c := f.changes[""]
	for _, form := range f.Forms() {
		to := f.changes[form.Example].To
		ofField := form.Name == formConstants || form.Name == formSmall || form.Name == formEpoch
		if ofField && slices.ContainsFunc(f.results, func(s string) bool { return !form.Fits(s) }) {
			to = "another kind of value"
		}
		if to != "" && c.To == "" {
			c = Change{From: form.Name, Example: form.Example, To: to}
		}
	}
	c.Path = f.Path
	return c, c.To != ""
}

// FormAdvice says which mask keeps the field's form.
func (f *Field) FormAdvice() string {
	switch forms := f.Forms(); {
	case f.changes[""].To != "":
		return "mask its values one by one"
	case f.InKey() && f.joinable() == mask.Hash:
		return "no mask keeps it and also keeps all keys distinct"
	case forms[0].Name == formEpoch:
		return "the mask date with unit: " + f.Unit() + " keeps it"
	case f.envelope == typeName:
		return "deserializers need it unmasked"
	case forms[0].Name == formConstants, forms[0].Name == formSmall:
		return "the mask constant keeps it, with a value that its readers accept and that names no person"
	case f.inDateList():
		return "the mask form on " + strings.TrimSuffix(f.Path, Every) + " keeps it"
	}
	return "the mask form keeps it"
}

// The largest time of a field lies between these numbers of seconds from 1970: three years, and the year 2100. Smaller numbers
// may be dates such as 31011950, which the date mask would hardly hide.
const nearestTime, lastTime = 1e8, 4102444800

var (
	perSecond = map[string]float64{"days": 1.0 / (24 * 60 * 60), "seconds": 1, "millis": 1e3, "micros": 1e6, "nanos": 1e9}
	timeName  = regexp.MustCompile(`(date|dob|birthday|\bbirth|born|time|timestamp|\bts|\bat|since|until|expires|expiry|created|updated|last login|last seen)$`)
)

// Unit returns what the date mask needs to read the field, if it is a number.
func (f *Field) Unit() string {
	if strings.HasSuffix(strings.TrimSuffix(f.Path, ".$numberLong"), ".$date") { // MongoDB's
		return "millis"
	}
	spelled := func(s string) bool { return isDate(s[:min(len(s), len("19900131"))]) }
	if len(f.forms) == 0 || f.inDateList() || !timeName.MatchString(strings.Join(words(f.name()), " ")) || !f.all(number.MatchString) || f.most(spelled) {
		return ""
	}
	for unit, n := range perSecond { // their ranges do not overlap
		if f.all(within(lastTime*n)) && !f.all(within(nearestTime*n)) {
			return unit
		}
	}
	return ""
}
