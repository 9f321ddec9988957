package archive

import (
	"context"
	"fmt"
	"maps"
	"time"

	"lockstep/internal/feature/cut"
	"lockstep/internal/kafka"
)

// baseline is what a round has read besides records, and the high watermarks after that. It is safe to restore with a cut whose
// limits reach those: the cut then has all that the groups had written, and the transactions after which the source deleted records.
type baseline struct {
	at       time.Time
	readFrom cut.Offsets // of __consumer_offsets; offsets has the commits below
	offsets  map[OffsetKey]Committed
	starts   map[RunID]int64
	high     cut.Offsets // nil without an observation
}

// takeCut finds the cut for the lanes as they are, and its newest baseline.
func (c *roundCut) takeCut() {
	t := c.tracker
	c.found = nil
	found, ok := t.cutter.Cut(endsOf(c.lanes))
	if !ok {
		return
	}
	for _, b := range []*baseline{t.awaited, c.baseline} {
		if b == nil || b.high == nil || !found.Limits.Reach(b.high) {
			continue
		}
		t.awaited = nil
		t.reached = b
		t.cutter.Forget(b.readFrom)
		found, _ = t.cutter.Cut(endsOf(c.lanes)) // the same, without the commits that b replaces
	}
	if t.reached != nil {
		c.found = &found
	}
}

// fresh reports whether the cut has everything from before its round.
func (c *roundCut) fresh() bool { return c.found != nil && c.tracker.reached == c.baseline }

// lastOffsets returns all committed offsets, also those that the round could not read because of an open transaction.
func (r *round) lastOffsets(ctx context.Context) (map[OffsetKey]Committed, error) {
	if err := r.groups.Incomplete(); err != nil {
		return nil, err
	}
	if len(r.cut.tracker.offsetLanes) == 0 && len(r.groups.Groups) > 0 {
		return nil, fmt.Errorf("the source has groups, but does not show %s", cut.OffsetsTopic)
	}
	out := make(map[OffsetKey]Committed)
	var unstable []string
	for name, g := range r.groups.Groups {
		for k, c := range g.Offsets {
			out[OffsetKey{name, k.Topic, k.Partition}] = Committed{c.Offset, c.Metadata}
		}
		if len(g.Unstable) > 0 {
			unstable = append(unstable, name)
		}
	}
	return out, kafka.EachLastOffset(ctx, r.source.cluster, unstable, func(group string, p kafka.Part, offset int64, metadata string) {
		out[OffsetKey{group, p.Topic, p.Partition}] = Committed{offset, metadata}
	})
}

// finishCut puts the cut into the commit, which has these committed offsets without it.
func (r *round) finishCut(offsets map[OffsetKey]Committed) {
	c, t, out := r.cut, r.cut.tracker, r.commit.Transactions
	if !c.fresh() {
		out.HeldBy, out.Remedy = c.heldBy()
	}
	if t == nil {
		return
	}
	if firstError(t.offsetLanes) == nil {
		r.source.cuts = t
	}
	c.baseline.starts = make(map[RunID]int64, len(r.lanes))
	for _, l := range r.lanes {
		c.baseline.starts[l.id] = l.Start
	}
	if !c.fresh() && t.awaited == nil && c.baseline.high != nil {
		t.awaited = c.baseline
	}
	if c.found == nil {
		return
	}
	out.CutIn = r.commit.Time
	out.CutAt = t.reached.at
	out.Offsets = changes(offsets, r.offsetsOfCut())
	out.LeftOut = make(map[RunID][]cut.Range)
	out.Starts = make(map[RunID]int64)
	for _, l := range r.lanes {
		if ranges := c.found.LeftOut[l.partition()]; len(ranges) > 0 {
			out.LeftOut[l.id] = ranges
		}
		if start := t.reached.starts[l.id]; start != l.Start {
			out.Starts[l.id] = start
		}
	}
}

func (r *round) offsetsOfCut() map[OffsetKey]Committed {
	out := maps.Clone(r.cut.tracker.reached.offsets)
	for k, c := range r.cut.found.Commits {
		if r.source.groups.Excludes(k.Group) == "" {
			out[OffsetKey{k.Group, k.Topic, k.Number}] = Committed{c.Offset, c.Metadata}
		}
	}
	maps.DeleteFunc(out, func(k OffsetKey, c Committed) bool {
		return c.Offset < 0 || k.Partition < 0 || int(k.Partition) >= len(r.topics[k.Topic].Runs)
	})
	return out
}
