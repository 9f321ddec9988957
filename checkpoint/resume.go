package checkpoint

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"time"

	"lockstep/internal/base/phrase"
	"lockstep/internal/kafka"
	"lockstep/offsetsync"
)

// A group resumes on the target at its committed offset, with two exceptions: a pipeline is held at an earlier one
// (pipeline.go), and an offset beyond a truncation is lowered (truncation.go). Plan is given these offsets, so they are what
// bases store. The rows then get the committed offsets back, for lag and alarms.

// Resume is a source offset below the committed one at which a group resumes on the target.
type Resume struct {
	Offset int64 // -1: there is none yet
	// Waits describes the records that must be copied before a pipeline's offset advances; "" if the offset is not held.
	Waits string
}

// ResumeAt returns the source offset of which Translated is the translation, or -1 if there is none.
func (r Row) ResumeAt() int64 {
	if r.Resume != nil {
		return r.Resume.Offset
	}
	return r.Source
}

// resumption is a copy of Plan's input in which committed offsets are replaced by those to resume at. overrides keeps the originals.
type resumption struct {
	source    Picture // Groups is a copy; a group's maps are cloned before their first change
	lanes     map[Key]Lane
	bases     map[string]map[Key]Base
	cloned    map[string]bool
	overrides map[groupKey]*offsetOverride
}

// offsetOverride records a committed offset that was replaced in Plan's input, or withheld from it.
type offsetOverride struct {
	committed   Committed
	waits       string // see Resume.Waits
	detail      string // describes a truncation; "" without one
	baseLowered bool   // a truncation lowered Base.Source
	pending     error  // why the row is not synced, whatever the target has
}

func newResumption(source Picture, lanes map[Key]Lane, bases map[string]map[Key]Base) *resumption {
	source.Groups = maps.Clone(source.Groups)
	return &resumption{source: source, lanes: lanes, bases: maps.Clone(bases), cloned: map[string]bool{}, overrides: map[groupKey]*offsetOverride{}}
}

// beginOverride returns the group with maps that may be changed, and the override for k, which it creates if needed.
func (r *resumption) beginOverride(name string, k Key, committed Committed) (Group, *offsetOverride) {
	g := r.source.Groups[name]
	if !r.cloned[name] {
		offsets, unstable := make(map[Key]Committed, len(g.Offsets)), make(map[Key]error)
		maps.Copy(offsets, g.Offsets)
		maps.Copy(unstable, g.Unstable)
		g.Offsets, g.Unstable = offsets, unstable
		r.source.Groups[name] = g
		r.cloned[name] = true
	}
	id := groupKey{name, k}
	if r.overrides[id] == nil {
		r.overrides[id] = &offsetOverride{committed: committed}
	}
	return g, r.overrides[id]
}

// replace lets a group resume at another offset.
func (r *resumption) replace(name string, k Key, committed, by Committed) *offsetOverride {
	g, e := r.beginOverride(name, k, committed)
	g.Offsets[k] = by
	delete(g.Unstable, k)
	return e
}

// postpone withholds an offset by marking it as unstable, so that Plan leaves the target's offset unchanged.
func (r *resumption) postpone(name string, k Key, committed Committed, why error) *offsetOverride {
	g, e := r.beginOverride(name, k, committed)
	delete(g.Offsets, k)
	g.Unstable[k] = why
	e.pending = why
	return e
}

// waits returns what a group's held offsets wait for; "" when none is held.
func (r *resumption) waits(group string) string {
	for id, e := range r.overrides {
		if id.group == group && e.waits != "" {
			return e.waits
		}
	}
	return ""
}

// saveLowered sets Save for the bases that a truncation lowered, even if the target's offset stays: a failover resumes from them.
func (r *resumption) saveLowered(rows []Row) {
	for i := range rows {
		if e := r.overrides[groupKey{rows[i].Group, rows[i].Key}]; e != nil && e.baseLowered {
			rows[i].Save = true
		}
	}
}

// restoreCommitted puts the committed offsets back into rows that were planned and written.
func (r *resumption) restoreCommitted(rows []Row) {
	for i := range rows {
		row := &rows[i]
		e := r.overrides[groupKey{row.Group, row.Key}]
		if e == nil {
			continue
		}
		if row.Source != e.committed.Offset {
			row.Resume = &Resume{row.Source, e.waits}
			row.Source = e.committed.Offset
		}
		if e.detail != "" {
			row.Detail = phrase.Clauses(e.detail, row.Detail)
		}
		if e.pending != nil && (row.State == StateSynced || row.State == StateUnstable) {
			row.State, row.Detail = StatePending, e.pending.Error()
		}
		if m := r.lanes[row.Key].Map; m != nil && e.waits != "" && e.detail == "" && row.Translated >= 0 {
			row.Again += m.Copies(row.Translated, m.Translate(row.Source).Offset)
		}
	}
}

// holdPipelines observes the pipelines, and releases the offsets whose output is copied. While nothing is held it sends no
// request.
func (run *passRun) holdPipelines(ctx context.Context) error {
	ps := &run.cache.pipelines
	ps.update(run.source, run.settings.Filter, run.bases)
	if ps.holding(run.lanes) {
		if err := run.listTopics(ctx); err != nil {
			return err
		}
		ps.addObservation(run.sourceReadAt, readWatermarks(ctx, run.syncer.opt.Sides, run.cache.topics.byName, run.selected(), run.lanes))
	}
	ps.release(run.lanes)
	return nil
}

// selected returns a function that reports whether the link copies a topic.
func (run *passRun) selected() func(topic string) bool {
	if selects := run.syncer.opt.Selects; selects != nil {
		return func(topic string) bool { _, ok := selects(topic); return ok && !run.moved[topic] }
	}
	withLanes := make(map[string]bool)
	for k := range run.lanes {
		withLanes[k.Topic] = !run.moved[k.Topic]
	}
	return func(topic string) bool { return withLanes[topic] }
}

// resumable returns the offsets at which the named groups resume.
func (run *passRun) resumable(ctx context.Context, names []string, bases map[string]map[Key]Base) *resumption {
	r := newResumption(run.source.only(names), run.lanes, bases)
	run.cache.pipelines.hold(r)
	if logs, ok := run.syncer.opt.Sides.(sourceLogs); ok {
		run.cache.truncations.validate(ctx, logs, r, run.cache.source, run.sourceReadAt)
	}
	return r
}

// ResumeOptions describe a link to Resumable.
type ResumeOptions struct {
	Filter Filter
	// Selects reports whether the link copies a topic of the source.
	Selects func(topic string) bool
	// Lanes need Map, SrcID and Held. StoredLanes returns them.
	Lanes map[Key]Lane
	Bases map[string]map[Key]Base
	// Awaits reports whether pipelines wait for a selected topic. Without it they wait for all.
	Awaits func(topic string) bool
	// Held is called for each offset of a pipeline that is held, with the committed offset and what it waits for. Optional.
	Held func(group string, k Key, committed int64, waits string)
}

// Resumable takes groups that were just read from the source, and returns them with the offsets at which they may resume on the
// target. It is for callers without a Syncer. A pipeline keeps its committed offsets if everything that the source holds is
// copied, and otherwise gets the stored ones; a partition without one is in Unstable, with a HeldError. An offset beyond a
// truncation is lowered to it.
func Resumable(ctx context.Context, src *kafka.Cluster, p Picture, o ResumeOptions) (Picture, error) {
	sides := clusters{src: src}
	topics, err := sides.sourceTopics(ctx)
	if err != nil {
		return p, fmt.Errorf("list the source's topics: %w", err)
	}
	lanes := make(map[Key]Lane, len(o.Lanes))
	maps.Copy(lanes, o.Lanes)
	for _, g := range p.Groups {
		for k := range g.Offsets {
			if _, there := lanes[k]; !there && o.Selects(k.Topic) {
				lanes[k] = Lane{}
			}
		}
	}
	r := newResumption(p, lanes, o.Bases)
	MarkStreams(r.source.Groups, maps.Keys(topics))
	var ps pipelines
	ps.update(r.source, o.Filter, o.Bases)
	if ps.holding(lanes) {
		awaits := func(topic string) bool { return o.Selects(topic) && (o.Awaits == nil || o.Awaits(topic)) }
		ps.addObservation(time.Now(), readWatermarks(ctx, sides, topics, awaits, lanes))
		ps.release(lanes)
		ps.hold(r)
	}
	for id, e := range r.overrides {
		if e.waits != "" && o.Held != nil {
			o.Held(id.group, id.Key, e.committed.Offset, e.waits)
		}
	}
	new(truncations).validate(ctx, sides, r, nil, time.Now())
	return r.source, ctx.Err()
}

// StoredLanes returns the lanes whose maps the state topic holds and that may be used, for Resumable.
func StoredLanes(view *offsetsync.View) map[Key]Lane {
	out := make(map[Key]Lane)
	for id, m := range view.Maps() {
		if m.Fault == nil {
			out[Key{id.Topic, id.Partition}] = Lane{DstTopic: m.Identity.DstTopic, SrcID: m.Identity.Src, Map: m.Map, Opening: m.Opening}
		}
	}
	return out
}

// HeldOffsets returns, by source partition, the lowest source offset at which a pipeline is held or may be. The mirror has to
// keep the records from there on, even if the source has deleted them, as Kafka Streams does in repartition topics. It reports
// false before the first successful pass.
func (p Pass) HeldOffsets() (map[Key]int64, bool) {
	out := make(map[Key]int64)
	for i := range p.Rows {
		r := &p.Rows[i]
		_, stale := p.Stale[r.Group]
		if !r.Pipeline || r.Resume == nil && !stale && !isTransient(r.State) {
			continue
		}
		at := max(r.ResumeAt(), 0)
		if isTransient(r.State) { // the target may still have an earlier offset
			at = min(at, max(p.sourceOf(r), 0))
		}
		if lowest, ok := out[r.Key]; !ok || at < lowest {
			out[r.Key] = at
		}
	}
	return out, !p.At.IsZero()
}

// sourceOf translates a row's target offset back to a source offset. It returns -1 without a target offset or an offset map.
func (p Pass) sourceOf(r *Row) int64 {
	if m := p.Lanes[r.Key].Map; m != nil && r.Target >= 0 {
		return m.Invert(r.Target).Offset
	}
	return -1
}

// Waits returns what a group's held offsets wait for; "" when none is held.
func (s Summary) Waits() (waits string) {
	for i := range s.Rows {
		if r := s.Rows[i].Resume; r != nil {
			waits = cmp.Or(waits, r.Waits)
		}
	}
	return waits
}
