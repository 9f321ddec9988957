package preview

import (
	"fmt"
	"slices"

	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/cli/preview/fields"
	"lockstep/internal/base/phrase"
	"lockstep/internal/rules"
	"lockstep/internal/rules/mask"
)

func (t *tally) warn(format string, args ...any) {
	t.report.Warnings = append(t.report.Warnings, fmt.Sprintf(format, args...))
}

// checkMatches names the masks and allowed fields that neither a copied record nor its schema had.
func (t *tally) checkMatches(all []*fields.Field) {
	kept := t.report.Outcomes[rules.Kept.String()]
	switch {
	case t.report.Read == 0:
		t.warn("the topic has no records, so its rule is not tested")
	case t.report.Outcomes[stopsLane] == t.report.Read: // the test fails with the cause
	case kept == 0:
		t.warn("no record was kept, so the masks are not tested; --records reads more")
	case t.values == 0:
		t.warn("only tombstones were kept, so the masks are not tested; --records reads more")
	default:
		among := "matched nothing in " + phrase.GroupedCount(kept, "kept record")
		for i, m := range t.report.Masks {
			t.report.Masks[i].Missed = m.Matched == 0
			inOtherRow := func(f *fields.Field) bool { return f.Unseen && f.Path == m.Mask }
			if m.Matched == 0 && (!m.MayMiss || !slices.ContainsFunc(all, inOtherRow)) {
				t.warn("mask %s %s", m.Mask, among)
			}
		}
		for i, field := range t.rule.Allow {
			p, _ := mask.ParseAllowed(field)                      // the rule has compiled
			wholePart := p.Whole() && p.Shapes() == mask.AnyShape // it has no name that could be misspelt
			if !t.allowed[i] && !wholePart && !slices.ContainsFunc(all, func(f *fields.Field) bool { return fields.Within(f.Path, p.String()) }) {
				t.warn("allowed field %s %s", field, among)
			}
		}
	}
}

// checkForms names the fields that typed readers may reject.
func (t *tally) checkForms(all []*fields.Field) {
	for _, f := range all {
		if c, changed := f.Change(); changed {
			t.report.ChangedForms = append(t.report.ChangedForms, c)
			t.warn("%s changes its form, so a typed reader may reject it: %s, such as %s, becomes %s; %s", c.Path, c.From, c.Example, c.To, f.FormAdvice())
		}
	}
}

func (t *tally) checkLeaks() {
	places := map[string][]string{}
	for leak := range t.leaks {
		masked := t.inventory.Shown(leak.Masked)
		places[masked] = append(places[masked], t.inventory.Shown(leak.Clear))
	}
	for _, masked := range command.SortedKeys(places) {
		slices.Sort(places[masked])
		t.warn("%s is masked, but its value still arrives in %s", masked, phrase.ListUpTo(20, slices.Compact(places[masked])))
	}
}

func (t *tally) checkFields(all []*fields.Field) {
	for _, f := range all {
		if f.Masked && !f.Clear && f.Twin != nil && f.Twin.Clear {
			t.warn("%s is masked, but %s is not: change events carry the column in both", f.Path, f.Twin.Path)
		}
		if f.Unread != "" {
			advice := map[mask.Kind]string{mask.Date: "; it reads ISO 8601, a schema's dates, and numbers if it has a unit"}[f.Unread]
			t.warn("%s has values that the %s mask cannot read, so they are hashed%s", f.Path, f.Unread, advice)
		}
		if f.InMap && f.Replaced && t.rule.Format == "json" {
			t.warn("the names in %s stay in clear; remove the object if they are personal data", f.Path)
		}
	}
}

// checkNamesakes names the fields that look personal, and are in clear although a field of their name is masked.
func (t *tally) checkNamesakes(all []*fields.Field) {
	masked := map[string]*fields.Field{}
	for _, f := range all {
		if f.Masked && masked[f.Word()] == nil {
			masked[f.Word()] = f
		}
	}
	for _, f := range all {
		warned := f.Twin != nil && f.Twin.Masked && !f.Twin.Clear
		if other := masked[f.Word()]; f.Clear && other != nil && other != f && !warned && len(f.Personal()) > 0 {
			t.warn("%s is masked, but %s is not, and looks personal too", other.Path, f.Path)
		}
	}
}

func (t *tally) checkNames() {
	shown := map[string]bool{}
	for path := range t.named {
		shown[t.inventory.Shown(path)] = true
	}
	for _, path := range command.SortedKeys(shown) {
		t.warn("the names in %s look like data, and arrive in the record's schema; remove the object, or leave the topic out", path)
	}
}

// checkContent names the fields that held what the rule was not written for.
func (t *tally) checkContent(all []*fields.Field) {
	var strays []string
	for _, f := range all {
		if f.Stray {
			strays = append(strays, f.Path)
		}
	}
	if len(strays) > 0 {
		t.warn("removed, or hashed in the key, where a record has content that a mask cannot search, or another shape than the rule expects: %s", phrase.ListUpTo(20, strays))
	}
}

func (t *tally) checkTombstones() {
	var inKey []string
	for _, f := range t.report.ClearFields {
		if fields.Root(f.Path) == mask.RootKey {
			inKey = append(inKey, f.Path)
		}
	}
	if len(inKey) > 0 {
		t.warn("the topic is compacted, so each record that keep rejects arrives as a tombstone with %s in clear; hash the key if it names a person",
			phrase.List(inKey))
	}
}
