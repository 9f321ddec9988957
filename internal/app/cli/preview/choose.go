package preview

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"lockstep/internal/app/cli/preview/fields"
	"lockstep/internal/app/ui"
	"lockstep/internal/rules/mask"
)

// What a suggested rule does to a field.
const (
	allowed = "allow"
	hashed  = string(mask.Hash)
	removed = string(mask.Remove)
)

// The configuration's limits.
const (
	maxRules   = 1000
	maxMasks   = 200 - 1 // rule may add one
	maxAllowed = 1000
)

const shownValues = 3

// choose decides what the rule does to each field.
func (t *topicSuggestion) choose(withValues bool) {
	byField := map[*fields.Field]*suggestedField{}
	for _, found := range t.found {
		f := &suggestedField{clearField: describeField(found), found: found}
		f.Action, f.Why = t.action(found)
		if withValues {
			values := found.Values()
			f.Values = values[:min(len(values), shownValues)]
		}
		if twin := byField[found.Twin]; twin != nil {
			f.twin, twin.twin = twin, f
			if f.replaced() && twin.replaced() && f.Action != twin.Action {
				f.set(hashed, "")
			}
		}
		if f.root() == mask.RootKey && found.InMap {
			t.note("the names in " + f.Path + " look like data; those that could be a field's stay in clear when the key is hashed")
		}
		if f.Path == mask.RootKey && f.replaced() && found.Shape&mask.Encoded != 0 {
			t.note("the key is binary or encoded, so consumers that decode it will reject its hash")
		}
		t.Fields, byField[found] = append(t.Fields, f), f
	}
	t.limit(allowed, maxAllowed)
	t.limit(hashed, t.freeMasks())
}

func (t *topicSuggestion) action(f *fields.Field) (action, why string) {
	personal, root := len(f.Personal()) > 0, fields.Root(f.Path)
	switch {
	case f.Path == mask.RootValue && t.format == "text" && !f.Encloses && (personal || f.Doubt() != ""):
		return keptForm(f), f.Doubt() // without its value the record would be a tombstone
	case f.Encloses && t.reaches(f) && !personal && f.Doubt() == "": // an id in place of an object; a mask would overlap those of its fields
		return allowed, ""
	case !t.nameable(f) && root == mask.RootKey:
		return hashed, f.Opaque()
	case !t.nameable(f):
		return removed, cmp.Or(f.Opaque(), "the rule cannot name it")
	case f.JoinsWith != "" && f.Opaque() == "":
		return string(f.With), "to join with " + f.JoinsWith
	case f.Doubt() == "" && !personal:
	case f.Path == mask.RootValue && f.With == mask.Remove:
		return hashed, f.Doubt()
	case f.With == mask.Remove && (f.Required || f.Doubt() == ""):
		return removed, "no mask is known to keep its form, as of an enum; if its readers need it, give it a constant"
	case personal && (f.InKey() || f.Opaque() == ""):
		return string(f.With), ""
	case f.Path == mask.RootValue:
		return keptForm(f), f.Doubt()
	case f.Required && f.Maskable():
		return string(f.With), f.Doubt()
	default:
		return removed, f.Doubt()
	}
	return allowed, ""
}

// keptForm returns the mask of a whole value.
func keptForm(f *fields.Field) string {
	if f.With == mask.KeepForm {
		return string(f.With)
	}
	return hashed
}

// nameable reports whether a mask can have the field's path, and would select nothing else with it.
func (t *topicSuggestion) nameable(f *fields.Field) bool { return !f.Encloses && t.reaches(f) }

// reaches reports whether the rule can have the field's path.
func (t *topicSuggestion) reaches(f *fields.Field) bool { return !f.InMap && t.hasPath(f.Path) }

func (t *topicSuggestion) hasPath(path string) bool {
	p, err := mask.ParsePath(path)
	if err != nil || p.EndsInDocument() || ui.Printable(path) != path {
		return false
	}
	format := map[string]string{mask.RootValue: t.format, mask.RootKey: t.keyFormat}[p.Root()]
	return p.Whole() || !slices.Contains([]string{"text", "int", "long"}, format) || format == "text" && p.StartsInDocument()
}

// limit leaves no more than n fields with an action; all masks count as hashed.
// The key, and the fields outside a change event's rows, come first, and those that are masked only for a doubt last.
func (t *topicSuggestion) limit(action string, n int) {
	rank := func(f *suggestedField) int {
		sure := f.Action == allowed || len(f.Personal) > 0
		return slices.Index([]bool{f.found.InKey(), sure && f.twin == nil, sure, true}, true)
	}
	for _, f := range slices.SortedStableFunc(slices.Values(t.Fields), func(a, b *suggestedField) int { return rank(a) - rank(b) }) {
		if f.Action != action && (action != hashed || !f.replaced()) || f.twin != nil && f.twin.Path < f.Path {
			continue
		}
		if n--; f.twin != nil {
			n--
		}
		if n < 0 {
			f.set(removed, fmt.Sprintf("too many fields to %s", action))
		}
	}
}

// rule returns the rule with the fields' present actions. Its masks are optional, since allow removes a field that is renamed.
func (t *topicSuggestion) rule() suggestedRule {
	r := t.emptyRule()
	hasValue := slices.ContainsFunc(t.inherited.Mask, func(m suggestedMask) bool { return m.exact() && fields.Root(m.Field) == mask.RootValue })
	for _, f := range t.Fields {
		switch {
		case f.Action == allowed:
			r.Allow = append(r.Allow, f.entry())
		case f.Action == removed && len(f.Personal) == 0 && t.reaches(f.found):
			r.doubted = append(r.doubted, f)
			continue
		case f.replaced() && t.nameable(f.found):
			r.Mask = append(r.Mask, f.mask())
			if len(f.Personal) == 0 && f.Path != mask.RootValue {
				r.doubted = append(r.doubted, f)
			}
		default:
			continue
		}
		hasValue = hasValue || f.root() == mask.RootValue
	}
	for _, path := range t.emptied(t.freeMasks() - len(r.Mask)) {
		r.Mask, hasValue = append(r.Mask, suggestedMask{Field: path, With: string(mask.KeepForm), Optional: true, why: "arrives empty"}), true
	}
	if !hasValue { // allow would remove the whole value, which makes a tombstone
		r.Mask = append(r.Mask, suggestedMask{Field: t.anyValueField(), With: removed, Optional: true})
	}
	r.Mask, r.recordChoice = t.withInherited(r.Mask), t.inherited.recordChoice
	return r.withAllow()
}

// withAllow gives a rule without allowed fields a masked one, since comments alone would be no list.
func (r suggestedRule) withAllow() suggestedRule {
	if i := slices.IndexFunc(r.Mask, suggestedMask.exact); len(r.Allow) == 0 && i >= 0 {
		r.Allow = []string{r.Mask[i].Field}
	}
	return r
}

// emptied returns the paths of up to n objects and lists that readers may demand, and of which no field remains.
func (t *topicSuggestion) emptied(n int) (paths []string) {
	remains := func(path string) bool {
		return slices.ContainsFunc(t.Fields, func(f *suggestedField) bool {
			return f.Action != removed && (fields.Within(f.Path, path) || fields.Within(path, f.Path))
		})
	}
	for _, f := range t.Fields {
		if f.Action != removed {
			continue
		}
		i := slices.IndexFunc(f.found.Containers, func(path string) bool { return !remains(path) })
		if i < 0 || len(paths) >= n {
			continue
		}
		path := f.found.Containers[i]
		parent := strings.Join(fields.Steps(path)[:len(fields.Steps(path))-1], "")
		if !slices.Contains(paths, path) && t.hasPath(path) && (parent == mask.RootValue || remains(parent)) {
			paths = append(paths, path)
		}
	}
	return paths
}

// anyValueField returns the path of a field at the top of the value, or of Connect's payload.
func (t *topicSuggestion) anyValueField() string {
	for _, f := range t.Fields {
		steps, depth := fields.Steps(f.Path), 2
		if strings.HasPrefix(f.Path, "value.payload.") {
			depth++
		}
		for depth <= len(steps) && fields.IsDocument(steps[depth-1]) {
			depth++
		}
		if f.root() == mask.RootValue && len(steps) >= depth && ui.Printable(f.Path) == f.Path {
			return strings.Join(steps[:depth], "")
		}
	}
	return mask.RootValue + fields.Every
}

func (t *topicSuggestion) emptyRule() suggestedRule {
	return suggestedRule{Topics: []string{regexp.QuoteMeta(t.Topic)}, Format: t.format, KeyFormat: t.keyFormat, Strict: true}
}
