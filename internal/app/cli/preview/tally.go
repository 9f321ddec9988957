package preview

import (
	"maps"
	"slices"

	"lockstep/config"
	"lockstep/internal/app/cli/preview/fields"
	"lockstep/internal/base/phrase"
	"lockstep/internal/rules"
	"lockstep/internal/rules/mask"
	"lockstep/replicator/batch"
)

// maxUnreadable is how many unreadable records of a topic are named.
const maxUnreadable = 3

// tally adds up in a topic's report what became of its records.
type tally struct {
	report    *topicReport
	rule      config.Rule
	show      int
	allowed   []bool // whether any record had the field
	inventory fields.Inventory
	leaks     map[fields.Leak]bool
	named     map[string]bool // the paths whose names arrive in a record's schema
	values    int             // copied records that are no tombstones
	unchecked int             // copied records whose schema cannot be looked up
}

func newTally(r *topicReport, rule config.Rule, masks []rules.MaskInfo, show int) *tally {
	r.Outcomes = map[string]int{}
	for _, m := range masks {
		r.Masks = append(r.Masks, maskReport{Mask: m.Name, MayMiss: m.MayMiss})
	}
	return &tally{report: r, rule: rule, show: show, allowed: make([]bool, len(rule.Allow)), leaks: map[fields.Leak]bool{}, named: map[string]bool{}}
}

// stops counts a record that would stop its lane.
func (t *tally) stops(partition int32, offset int64, why *mask.Unreadable) {
	t.count(stopsLane)
	t.unreadable(partition, offset, why.Error())
	t.report.droppable = t.report.droppable || len(why.Missing) == 0
	for i, m := range t.report.Masks {
		t.report.Masks[i].NeedsOptional = m.NeedsOptional || slices.Contains(why.Missing, m.Mask)
	}
}

func (t *tally) count(outcome string) {
	t.report.Read++
	t.report.Outcomes[outcome]++
}

func (t *tally) unreadable(partition int32, offset int64, why string) {
	if len(t.report.Unreadable) < maxUnreadable {
		t.report.Unreadable = append(t.report.Unreadable, unreadableRecord{partition, offset, why})
	}
}

func (t *tally) add(partition int32, source batch.Record, trace rules.Trace) error {
	t.count(trace.Outcome.String())
	if trace.Outcome == rules.Dropped {
		t.unreadable(partition, source.Offset, trace.Why)
	}
	if !trace.Outcome.Copied() {
		return nil
	}
	for i, matched := range trace.Masks {
		if matched {
			t.report.Masks[i].Matched++
		}
	}
	if trace.Outcome == rules.Kept && source.Value != nil {
		t.values++
	}
	if trace.Unchecked {
		t.unchecked++
	}
	t.inventory.Add(trace.Fields)
	maps.Copy(t.leaks, fields.Leaks(trace))
	for _, path := range fields.NamesInSchema(trace) {
		t.named[path] = true
	}
	for i, matched := range trace.Allowed {
		t.allowed[i] = t.allowed[i] || matched
	}
	records := &t.report.Records
	if len(*records) == t.show && (t.show == 0 || !(*records)[t.show-1].Tombstone || trace.Record.Value == nil) {
		return nil
	}
	r, err := arriving(t.rule, partition, source.Offset, trace)
	*records = append((*records)[:min(len(*records), t.show-1)], r) // a value shows more than the last tombstone
	return err
}

// finish adds to the report what follows from all records together.
func (t *tally) finish(compacted bool) error {
	all := t.inventory.Finish()
	if err := applyToUnseen(t.rule, all); err != nil {
		return err
	}
	t.report.ClearFields = clearFields(all)
	t.checkMatches(all)
	t.report.Warnings = append(t.report.Warnings, t.report.versionWarnings...)
	t.checkLeaks()
	t.checkForms(all)
	t.checkFields(all)
	t.checkNamesakes(all)
	t.checkNames()
	t.checkContent(all)
	if compacted && t.rule.Keep != "" {
		t.checkTombstones()
	}
	if t.unchecked > 0 {
		t.warn("the schema of %s cannot be looked up, so a mask that misses would not stop the lane, and the result may be invalid: "+
			"that needs the source's schema_registry, and Confluent's framing or headers", phrase.GroupedCount(t.unchecked, "record"))
	}
	return nil
}
