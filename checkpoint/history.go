package checkpoint

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"lockstep/internal/base/xslices"
	"lockstep/internal/statelog"
	"lockstep/offsetsync"
)

// Moment is a snapshot of a group's committed offsets. Its rows have only Group, Key, Source, Translated, Target and State.
type Moment struct {
	At        time.Time
	Positions []Row
}

// History stores the last week of committed offsets in the state topic: up to twenty snapshots (moments) for each group and
// topic, further apart the older they are. A moment is valid until the next one. History is safe for concurrent use, but calls
// of Note must not overlap.
type History struct {
	log statelog.Writer

	mu      sync.Mutex // guards byGroup, which is by group and topic, oldest moment first
	byGroup map[string]map[string][]moment

	// Only Note uses these. last is the previous pass, ordered by group and topic.
	last    []topicRows
	lastAt  time.Time
	sweptAt time.Time // when sweep last ran
}

type groupTopic struct{ group, topic string }

// topicRows are one pass's rows for one group and topic.
type topicRows struct {
	groupTopic
	rows     []Row
	recorded bool // the newest stored moment matches rows
}

// moment is a snapshot of a group's offsets in one topic. Its slot, below keepMoments, is the last part of its record's key,
// so a new moment in the same slot replaces it in the state topic.
type moment struct {
	at   time.Time
	slot int
	// unusual marks the moments before and after an unusualChange, which are kept longer.
	unusual    bool
	partitions []partitionOffsets
}

type partitionOffsets struct {
	partition                  int32
	source, translated, target int64
	state                      State
}

const (
	keepMoments      = 20
	keepUnusual      = keepMoments / 2 // up to this many unusual moments outlast ordinary ones
	historyRetention = 7 * 24 * time.Hour
	momentInterval   = time.Minute // minimum time between ordinary moments
)

// NewHistory returns the history of the view's link. It has to be called before the view runs; it is complete after the
// view's first Barrier.
func NewHistory(view *offsetsync.View, log *statelog.Log) *History { return newHistory(view, log) }

func newHistory(view statelog.Handler, log statelog.Writer) *History {
	h := &History{log: log, byGroup: map[string]map[string][]moment{}}
	view.Handle(kindHistory, h.applyRecord)
	return h
}

// Note durably stores the moments that are due after a pass. It ignores a failed pass.
func (h *History) Note(ctx context.Context, p Pass) error {
	if p.Err != nil {
		return nil
	}
	current := splitByTopic(p.Rows)
	var entries []statelog.Entry
	before := h.last
	for i := range current {
		t := &current[i]
		for len(before) > 0 && before[0].compare(t.groupTopic) < 0 {
			before = before[1:]
		}
		var was topicRows
		if len(before) > 0 && before[0].groupTopic == t.groupTopic {
			was = before[0]
		}
		// Skip the lookup for unchanged groups, which most are, but not after a pause: another node may have stored moments.
		t.recorded = was.recorded && p.At.Sub(h.lastAt) < momentInterval && slices.EqualFunc(was.rows, t.rows, sameOffsetsAndState)
		if !t.recorded {
			entries, t.recorded = h.appendChanges(entries, *t, was.rows, p.At)
		}
	}
	entries = h.sweep(entries, current, p.At)
	if len(entries) > 0 {
		if err := h.log.Put(ctx, entries...); err != nil {
			return fmt.Errorf("store the history of groups: %w", err)
		}
	}
	h.last, h.lastAt = current, p.At
	for _, e := range entries {
		if err := h.applyRecord(e); err != nil {
			return err
		}
	}
	return nil
}

// splitByTopic splits sorted rows by group and topic. It skips rows without a partition.
func splitByTopic(rows []Row) []topicRows {
	var out []topicRows
	for i := 0; i < len(rows); {
		j := i + 1
		for j < len(rows) && rows[j].Group == rows[i].Group && rows[j].Topic == rows[i].Topic {
			j++
		}
		if rows[i].Topic != "" {
			out = append(out, topicRows{groupTopic: groupTopic{rows[i].Group, rows[i].Topic}, rows: rows[i:j]})
		}
		i = j
	}
	return out
}

func (t groupTopic) compare(o groupTopic) int {
	return cmp.Or(cmp.Compare(t.group, o.group), cmp.Compare(t.topic, o.topic))
}

// sameOffsetsAndState compares two rows of one group and topic in the fields that a moment stores.
func sameOffsetsAndState(a, b Row) bool {
	return a.Partition == b.Partition && a.Source == b.Source && a.Translated == b.Translated && a.Target == b.Target && a.State == b.State
}

// appendChanges appends the records of the moments that are due for one group and topic, and reports whether the newest moment
// then matches current. before are the previous pass's rows, nil if unknown.
func (h *History) appendChanges(entries []statelog.Entry, current topicRows, before []Row, at time.Time) ([]statelog.Entry, bool) {
	t, rows := current.groupTopic, current.rows
	stored := h.moments(t)
	var newest moment
	if len(stored) > 0 {
		newest = stored[len(stored)-1]
		if before == nil {
			before = newest.rows(t)
		}
	}
	switch {
	case newest.matches(rows):
	case before != nil && unusualChange(before, rows):
		if len(stored) == 0 || !newest.matches(before) {
			stored, entries = addMoment(stored, entries, t, moment{at: h.lastAt, unusual: true, partitions: partitionOffsetsOf(before)})
		}
		_, entries = addMoment(stored, entries, t, moment{at: at, unusual: true, partitions: partitionOffsetsOf(rows)})
	case len(stored) == 0, at.Sub(newest.at) >= momentInterval:
		_, entries = addMoment(stored, entries, t, moment{at: at, partitions: partitionOffsetsOf(rows)})
	default:
		return entries, false
	}
	return entries, true
}

// unusualChange reports whether, between two passes, lockstep rewound an offset on the target, or a partition entered or left
// an unusualState: the source's offset became suspect, another client committed on the target, or an operator accepted that.
func unusualChange(before, rows []Row) bool {
	for i, r := range rows {
		if i >= len(before) || before[i].Key != r.Key {
			if r.Backwards {
				return true
			}
			continue
		}
		was := before[i]
		if r.Backwards && !(was.Backwards && was.Base.At.Equal(r.Base.At)) { // a cached row repeats the same rewind
			return true
		}
		if was.State != r.State && (unusualState(was.State) || unusualState(r.State)) {
			return true
		}
	}
	return false
}

func unusualState(s State) bool {
	return s == StateSuspectSource || s == StateMovedOnTarget || s == StateExistsOnTarget
}

// addMoment puts m into a free slot, or evicts a moment for it, and appends its record to entries.
func addMoment(stored []moment, entries []statelog.Entry, t groupTopic, m moment) ([]moment, []statelog.Entry) {
	m.slot = freeSlot(stored)
	if m.slot == keepMoments {
		m.slot = stored[momentToEvict(stored, m.at)].slot
	}
	return insertMoment(stored, m), append(entries, encodeMoment(t, m))
}

// freeSlot returns the first unused slot, or keepMoments if there is none.
func freeSlot(stored []moment) int {
	for slot := range keepMoments {
		if !slices.ContainsFunc(stored, func(m moment) bool { return m.slot == slot }) {
			return slot
		}
	}
	return keepMoments
}

// insertMoment returns a copy of stored, oldest first, in which m replaces the moment that had its slot.
func insertMoment(stored []moment, m moment) []moment {
	out := make([]moment, 0, len(stored)+1)
	for _, o := range stored {
		if o.slot != m.slot {
			out = append(out, o)
		}
	}
	i, _ := slices.BinarySearchFunc(out, m, func(a, b moment) int {
		if a.at.After(b.at) {
			return 1
		}
		return -1
	})
	return slices.Insert(out, i, m)
}

// sweep appends, once an hour, tombstones for each group and topic that is gone and has no moment within historyRetention.
func (h *History) sweep(entries []statelog.Entry, current []topicRows, at time.Time) []statelog.Entry {
	if at.Sub(h.sweptAt) < time.Hour {
		return entries
	}
	h.sweptAt = at
	present := xslices.Set(current, func(t topicRows) groupTopic { return t.groupTopic })
	h.mu.Lock()
	defer h.mu.Unlock()
	for group, topics := range h.byGroup {
		for topic, ms := range topics {
			t := groupTopic{group, topic}
			if present[t] || at.Sub(ms[len(ms)-1].at) < historyRetention {
				continue
			}
			for _, m := range ms {
				entries = append(entries, momentEntry(t, m.slot))
			}
		}
	}
	return entries
}

// Of returns a group's stored moments, oldest first.
func (h *History) Of(group string) []Moment {
	h.mu.Lock()
	defer h.mu.Unlock()
	var out []Moment
	for topic, ms := range h.byGroup[group] {
		for _, m := range ms {
			out = append(out, Moment{At: m.at, Positions: m.rows(groupTopic{group, topic})})
		}
	}
	slices.SortFunc(out, func(a, b Moment) int { return a.At.Compare(b.At) })
	return mergeSameTime(out)
}

// mergeSameTime merges the moments of different topics that have the same time. ms must be sorted by time.
func mergeSameTime(ms []Moment) []Moment {
	out := ms[:0]
	for _, m := range ms {
		if n := len(out) - 1; n >= 0 && out[n].At.Equal(m.At) {
			out[n].Positions = append(out[n].Positions, m.Positions...)
			continue
		}
		out = append(out, m)
	}
	for _, m := range out {
		slices.SortFunc(m.Positions, func(a, b Row) int { return a.Key.Compare(b.Key) })
	}
	return out
}

// applyRecord applies a record of the state topic.
func (h *History) applyRecord(e statelog.Entry) error {
	t, slot, ok := splitMomentKey(e.Key)
	if !ok {
		return nil // another release's key format, which nothing here depends on
	}
	m, err := decodeMoment(e, slot)
	if err != nil {
		return err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	topics := h.byGroup[t.group]
	if topics == nil {
		topics = map[string][]moment{}
		h.byGroup[t.group] = topics
	}
	if e.Value != nil {
		topics[t.topic] = insertMoment(topics[t.topic], m)
		return nil
	}
	topics[t.topic] = slices.DeleteFunc(slices.Clone(topics[t.topic]), func(m moment) bool { return m.slot == slot })
	if len(topics[t.topic]) == 0 {
		delete(topics, t.topic)
	}
	if len(topics) == 0 {
		delete(h.byGroup, t.group)
	}
	return nil
}

func (h *History) moments(t groupTopic) []moment {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.byGroup[t.group][t.topic]
}

func partitionOffsetsOf(rows []Row) []partitionOffsets {
	return xslices.Map(rows, func(r Row) partitionOffsets {
		return partitionOffsets{r.Partition, r.Source, r.Translated, r.Target, r.State}
	})
}

// matches reports whether rows equal the moment. It ignores the state and translation of lanes that are not open yet, as after
// every start: otherwise restarts would evict the moments of real events.
func (m moment) matches(rows []Row) bool {
	return slices.EqualFunc(m.partitions, rows, func(s partitionOffsets, r Row) bool {
		return s.partition == r.Partition && s.source == r.Source && s.target == r.Target &&
			(s.state == r.State && s.translated == r.Translated || r.State == StateNotYetCopied)
	})
}

func (m moment) rows(t groupTopic) []Row {
	out := make([]Row, len(m.partitions))
	for i, s := range m.partitions {
		out[i] = Row{Group: t.group, Key: Key{t.topic, s.partition}, Source: s.source, Translated: s.translated, Target: s.target, State: s.state}
	}
	return out
}
