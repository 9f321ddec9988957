package archive

import (
	"context"
	"maps"

	"lockstep/checkpoint"
	"lockstep/internal/kafka"
	"lockstep/snapshot"
)

func (r *round) readGroups(ctx context.Context) {
	p, err := r.source.observer.Observe(ctx, func(group string) bool { return r.source.groups.Excludes(group) == "" })
	if err != nil {
		p = checkpoint.Picture{Partial: err}
	}
	r.groups, r.groups.Groups = p, maps.Clone(p.Groups)
	if err := p.Incomplete(); err != nil {
		r.unread(snapshot.Groups, err)
	}
}

// heldOffsets are committed offsets of pipelines, and the high watermarks that were read after them. A pipeline's offsets say that
// its output is written, so they are archived only once those high watermarks are: checkpoint/DESIGN.md has the argument.
type heldOffsets struct {
	offsets map[OffsetKey]Committed
	marks   map[kafka.Part]int64 // a partition that could not be listed gets that of a later round
}

func (h *heldOffsets) archived(lanes []*lane) bool {
	all := true
	for _, l := range lanes {
		mark, ok := h.marks[l.part]
		if l.err == nil && (!ok || l.high < mark) {
			mark, ok, h.marks[l.part] = l.high, true, l.high
		}
		all = all && ok && l.Next >= mark
	}
	return all
}

// offsets returns the committed offsets that the commit stores.
func (r *round) offsets() map[OffsetKey]Committed {
	out, pipelines := make(map[OffsetKey]Committed, len(r.state.Offsets)), make(map[OffsetKey]Committed)
	for k, was := range r.state.Offsets {
		g, listed := r.groups.Groups[k.Group]
		unread := !listed && (r.groups.Partial != nil || r.groups.Failed[k.Group] != nil)
		if (unread || g.Unstable[checkpoint.Key{Topic: k.Topic, Partition: k.Partition}] != nil) && !r.recreated(k.Topic) {
			out[k] = was
		}
	}
	for name, g := range r.groups.Groups {
		into := out
		if g.Streams || r.source.groups.Pipeline(name) {
			into = pipelines
		}
		for k, c := range g.Offsets {
			into[OffsetKey{name, k.Topic, k.Partition}] = Committed{c.Offset, c.Metadata}
		}
	}
	maps.Copy(out, r.release(pipelines))
	maps.DeleteFunc(out, func(k OffsetKey, _ Committed) bool { return int(k.Partition) >= len(r.topics[k.Topic].Runs) })
	return out
}

func (r *round) recreated(topic string) bool {
	return r.state.Topics[topic].ID.Differs(r.topics[topic].ID)
}

// release returns the newest offsets of pipelines whose output is archived with this commit.
func (r *round) release(seen map[OffsetKey]Committed) map[OffsetKey]Committed {
	now, safe := &heldOffsets{seen, make(map[kafka.Part]int64)}, r.state.Offsets
	switch held := r.source.held; {
	case len(seen) == 0 || now.archived(r.lanes):
		r.source.held = nil
		return seen
	case held == nil:
		r.source.held = now
	case held.archived(r.lanes):
		safe, r.source.held = maps.Clone(safe), now
		maps.Copy(safe, held.offsets)
	}
	out := make(map[OffsetKey]Committed, len(seen))
	for k, c := range seen {
		if older, ok := r.source.held.offsets[k]; ok && c.Offset < older.Offset { // it was rewound, and writes its output again
			delete(r.source.held.offsets, k)
		}
		// Without a safe offset the group reads the partition from its start.
		if was := safe[k]; r.recreated(k.Topic) {
			c = Committed{}
		} else if was.Offset < c.Offset {
			c = was
		}
		out[k] = c
	}
	return out
}
