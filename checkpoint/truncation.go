package checkpoint

import (
	"context"
	"fmt"
	"maps"
	"time"

	"lockstep/offsetsync"
)

// A committed offset carries the leader epoch of the last record that was read. If that epoch ends below the offset, the log
// was truncated, and the records from there on differ from those that the group read. The Java consumer then resumes at the
// epoch's end (KIP-320), and so does the group on the target.

// staleEpochAfter is how long a consumer may keep committing records that it fetched before a truncation: the default of
// max.poll.interval.ms. One that still advances in an ended epoch after that does not keep its epoch up to date.
const staleEpochAfter = 5 * time.Minute

// groupKey is one partition of one group.
type groupKey struct {
	group string
	Key
}

// beyondEpoch is a committed offset that was found beyond the end of its leader epoch.
type beyondEpoch struct {
	Committed
	since time.Time
	stale bool // the consumer does not update its epoch (see staleEpochAfter), so the offset is not lowered
}

// truncations validates committed offsets against their leader epochs.
type truncations struct {
	beyond map[groupKey]beyondEpoch
}

// keyEpoch is a leader epoch of a partition.
type keyEpoch struct {
	Key
	epoch int32
}

// epochEnds returns where the epochs of the groups' offsets end, -1 for one that the leader does not know. Those without a
// response are left out. A request takes one epoch per partition, so there are as many rounds as a partition has epochs in use.
func epochEnds(ctx context.Context, logs sourceLogs, r *resumption) map[keyEpoch]int64 {
	todo := make(map[keyEpoch]bool)
	for _, g := range r.source.Groups {
		for k, c := range g.Offsets {
			if r.validates(k, c) {
				todo[keyEpoch{k, c.LeaderEpoch}] = true
			}
		}
	}
	ctx, cancel := context.WithTimeout(ctx, logTimeout)
	defer cancel()
	ends := make(map[keyEpoch]int64, len(todo))
	for len(todo) > 0 && ctx.Err() == nil {
		round := make(map[Key]int32)
		for e := range todo {
			if _, taken := round[e.Key]; !taken {
				round[e.Key] = e.epoch
				delete(todo, e)
			}
		}
		for k, end := range logs.epochEnds(ctx, round) {
			ends[keyEpoch{k, round[k]}] = end
		}
	}
	return ends
}

// validates reports whether an offset can be checked for a truncation: it has a leader epoch, and its lane a usable offset map.
func (r *resumption) validates(k Key, c Committed) bool {
	l := r.lanes[k]
	return c.LeaderEpoch >= 0 && l.Map != nil && l.Held == ""
}

// validate replaces offsets that lie beyond the end of their epoch by that end. previous are the groups of the pass before.
func (t *truncations) validate(ctx context.Context, logs sourceLogs, r *resumption, previous map[string]Group, now time.Time) {
	ends := epochEnds(ctx, logs, r)
	known := maps.Clone(t.beyond)
	maps.DeleteFunc(t.beyond, func(id groupKey, _ beyondEpoch) bool {
		_, decided := r.source.Groups[id.group]
		_, there := previous[id.group]
		return decided || !there
	})
	if t.beyond == nil {
		t.beyond = make(map[groupKey]beyondEpoch)
	}
	for name, g := range r.source.Groups {
		for k, c := range g.Offsets {
			if !r.validates(k, c) {
				continue
			}
			id := groupKey{name, k}
			was, noted := known[id]
			noted = noted && was.LeaderEpoch == c.LeaderEpoch
			end, ok := ends[keyEpoch{k, c.LeaderEpoch}]
			switch {
			case !ok:
				if noted {
					t.beyond[id] = was
				}
				old, seen := previous[name].Offsets[k]
				r.handleUnvalidated(id, c, !noted && seen && old != c)
			case end >= 0 && end < c.Offset && !r.readPast(id, end):
				if !noted {
					was.Committed = c
					was.since = now
					was.stale = false
				}
				was.stale = was.stale || c.Offset > was.Offset && now.Sub(was.since) > staleEpochAfter
				was.Committed = c
				t.beyond[id] = was
				if !was.stale {
					r.truncate(id, c, end)
				}
			}
		}
	}
}

// readPast reports whether the offset synced last is beyond records from the epoch's end on that the lane's map still has. The
// offset is then not lowered: either the client does not keep its epoch up to date, or the lane has not noticed the truncation
// and the map fits the offset.
func (r *resumption) readPast(id groupKey, end int64) bool {
	b, ok := r.bases[id.group][id.Key]
	m := r.lanes[id.Key].Map
	return ok && b.Source > end && m.Records(m.Translate(end).Offset, b.Next) > 0
}

// handleUnvalidated handles an offset whose leader did not respond. A fresh commit is from a running consumer, which validates
// its own position. Any other offset that is not on the target yet waits for the leader.
func (r *resumption) handleUnvalidated(id groupKey, c Committed, fresh bool) {
	b, stored := r.bases[id.group][id.Key]
	switch {
	case fresh:
	case stored && b.Source == c.Offset && !b.Ahead:
		r.replace(id.group, id.Key, c, Committed{Offset: c.Offset, LeaderEpoch: -1, Metadata: c.Metadata}) // without an epoch, truncationFromMap checks the offset
	default:
		r.postpone(id.group, id.Key, c, fmt.Errorf("offset %d cannot be validated against leader epoch %d: the leader of %s on the source did not respond",
			c.Offset, c.LeaderEpoch, id.Key))
	}
}

// truncate lets a group resume at the end of its epoch. The metadata is dropped, since it describes records that are gone. The
// stored offset is lowered too: the group was not rewound, so nothing is suspect.
func (r *resumption) truncate(id groupKey, c Committed, end int64) {
	e := r.replace(id.group, id.Key, c, Committed{Offset: end, LeaderEpoch: c.LeaderEpoch})
	e.detail = truncatedAt(end, c.Offset)
	if b, ok := r.bases[id.group][id.Key]; ok && b.Source > end {
		b.Source = end
		e.baseLowered = true
		r.bases[id.group] = withChanges(r.bases[id.group], map[Key]*Base{id.Key: &b})
	}
}

func truncatedAt(end, committed int64) string {
	return fmt.Sprintf("the source's log was truncated at offset %d after the group had committed %d; it resumes at the first new record", end, committed)
}

// truncationFromMap returns where the source's log was truncated, if the base's offset was committed before that: the target
// records just below it are then no longer in the offset map. It serves where there is no epoch to validate, as when the
// source is gone.
func (pp *partitionPlan) truncationFromMap() (end int64, ok bool) {
	b := pp.base
	untranslated := b.Opening == 0 && pp.lane.Opening > 0 // a failback found the offset on the target, maybe among records that were never copied
	if !pp.sourceUnchanged() || b.Ahead || b.Past.Rewound || untranslated || pp.group.src.Offsets[pp.row.Key].LeaderEpoch >= 0 {
		return 0, false
	}
	m := pp.lane.Map
	if _, first := m.Start(); b.Next <= first || m.Records(b.Next-1, b.Next) > 0 {
		return 0, false
	}
	if t := m.Translate(b.Source); t.Kind != offsetsync.Ahead && m.Invert(t.Offset).Offset < b.Source {
		return 0, false // the logs have another order there, because of a forwarded tail
	}
	at := m.Invert(b.Next)
	_, last := m.End()
	return at.Offset, b.Next <= last && at.Offset < b.Source
}
