package rules

import (
	"strings"

	"lockstep/internal/model"
	"lockstep/internal/rules/mask"
	"lockstep/replicator/batch"
)

// MaskCounts returns an entry for each of the topic's masks, with the counts that old has for it.
func (t *Topic) MaskCounts(old model.MaskCounts) model.MaskCounts {
	masks := t.Masks()
	counts := make(model.MaskCounts, len(masks))
	for i, m := range masks {
		counts[i].Mask = m.Name
		if j := old.Index(m.Name); j >= 0 {
			counts[i] = old[j]
		}
		counts[i].Harmless = m.Harmless
	}
	return counts
}

// Count adds the result of ApplyMatching for a source record to counts, whose Masks are from MaskCounts.
func Count(counts *model.RuleStatus, source *batch.Record, o Outcome, found *Found) {
	switch o {
	case Filtered:
		counts.Filtered++
	case NotSampled:
		counts.NotSampled++
	case Tombstoned:
		counts.Tombstoned++
	case Dropped:
		counts.Dropped++
	case Kept:
		countMatches(counts.Masks, source, found.Matched)
		for _, n := range found.Notes {
			count := model.EntryCount{Entry: n.Entry, OtherShape: 1}
			if n.Unread {
				count = model.EntryCount{Entry: n.Entry, Unread: 1}
			}
			counts.Entries.Add(count)
		}
	}
}

// countMatches counts a kept record. One without a value says nothing of a mask that can match in the value.
func countMatches(masks model.MaskCounts, source *batch.Record, matched []bool) {
	for i, matched := range matched {
		switch c := &masks[i]; {
		case matched:
			c.Matched++
			c.Checked++
		case len(source.Value) > 0 || strings.HasPrefix(c.Mask, mask.RootKey) || strings.HasPrefix(c.Mask, mask.RootHeaders):
			c.Checked++
		}
	}
}
