package replicator

import (
	"strings"

	"lockstep/internal/model"
	"lockstep/internal/rules"
	"lockstep/internal/rules/mask"
	"lockstep/replicator/batch"
)

// maskCounts returns an entry for each mask of a topic, with the counts that old has for it.
func maskCounts(t *rules.Topic, old model.MaskCounts) model.MaskCounts {
	masks := t.Masks()
	counts := make(model.MaskCounts, len(masks))
	for i, m := range masks {
		counts[i].Mask = m.Name
		if j := old.Index(m.Name); j >= 0 {
			counts[i] = old[j]
		}
	}
	return counts
}

// countMatches counts a kept source record. One without a value says nothing of a mask that can match in the value.
func (r *ruleRun) countMatches(rec batch.Record) {
	for i, matched := range r.matched {
		switch c := &r.counts.Masks[i]; {
		case matched:
			c.Matched++
			c.Checked++
		case len(rec.Value) > 0 || strings.HasPrefix(c.Mask, mask.RootKey) || strings.HasPrefix(c.Mask, mask.RootHeaders):
			c.Checked++
		}
	}
}
