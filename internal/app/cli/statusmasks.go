package cli

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"lockstep/api"
	"lockstep/internal/app/service/diagnosis"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/phrase"
)

// The most rows and warnings about masks that are printed.
const (
	shownMaskRows     = 10
	shownMaskWarnings = 5
)

const unmatchedMaskRemedy = "the field may have been copied in clear under another name; lockstep rules test LINK lists the fields"

// maskLines prints the matches of masks and their warnings at the end of run --once.
func (a *app) maskLines(masks []api.MaskCount, entries []api.EntryCount) error {
	err := writeMasks(a.Stdout, masks)
	if warnings := maskWarnings(masks); len(warnings) > 0 {
		ui.Printf(a.Stdout, "\nwarning: %s\n", strings.Join(warnings, "\nwarning: "))
		a.remedy(unmatchedMaskRemedy)
	}
	for _, c := range diagnosis.OfRuleEntries(entries) {
		ui.Printf(a.Stdout, "\nwarning: %s\n", c.Summary)
		a.remedy(c.Cost + "; lockstep rules test LINK names the fields in recent records")
	}
	return err
}

// writeMasks prints the matches of masks, those with a warning first.
func writeMasks(w io.Writer, masks []api.MaskCount) error {
	var unmatched, matched []api.MaskCount
	for _, m := range masks {
		if m.Warning {
			unmatched = append(unmatched, m)
		} else if m.Checked > 0 {
			matched = append(matched, m)
		}
	}
	rows := slices.Concat(unmatched, matched)
	if len(rows) == 0 {
		return nil
	}
	t := ui.Table{Head: []string{"TOPIC", "MASK", "MATCHED", "CHECKED"}}
	for _, m := range rows[:min(len(rows), shownMaskRows)] {
		t.Add(m.Link+":"+m.Topic, m.Mask, phrase.Grouped(m.Matched), phrase.Grouped(m.Checked))
	}
	ui.Printf(w, "\n")
	if err := t.Write(w); err != nil {
		return err
	}
	if n := len(rows) - shownMaskRows; n > 0 {
		ui.Printf(w, "and %s more; -o json lists all\n", phrase.Grouped(int64(n)))
	}
	return nil
}

// maskWarnings returns one line for each mask that has matched nothing in some topics.
func maskWarnings(masks []api.MaskCount) (lines []string) {
	var names []string
	topics := make(map[string][]string)
	for _, m := range masks {
		if !m.Warning {
			continue
		}
		if topics[m.Mask] == nil {
			names = append(names, m.Mask)
		}
		topics[m.Mask] = append(topics[m.Mask], m.Link+":"+m.Topic)
	}
	for _, name := range names[:min(len(names), shownMaskWarnings)] {
		lines = append(lines, fmt.Sprintf("mask %s has matched nothing in %s", name, phrase.List(topics[name])))
	}
	if n := len(names) - shownMaskWarnings; n > 0 {
		lines = append(lines, phrase.GroupedCount(n, "more mask")+" matched nothing")
	}
	return lines
}
