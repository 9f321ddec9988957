package checkpoint

import (
	"context"
	"maps"
	"slices"
	"time"
)

// readLanes sets run.lanes. An idle link reuses the last pass's: rebuilding thousands of them would be most of its CPU use.
func (run *passRun) readLanes() {
	if l, ok := run.syncer.opt.Lanes.(idleLanes); ok && run.cache.reusableLanes != nil && l.Unchanged() {
		run.lanes, run.lanesShared = run.cache.reusableLanes, true
	} else {
		run.lanes = run.syncer.opt.Lanes.Lanes()
	}
	known := len(run.lanes)
	run.cache.reusableLanes = run.lanes
	run.addUnopened()
	if len(run.lanes) > known {
		run.cache.reusableLanes = nil // an unopened lane lasts only while a group has an offset in it
	}
}

// setLane changes one lane. It first copies run.lanes if a published Pass, which is immutable, shares that map.
func (run *passRun) setLane(k Key, lane Lane) {
	if was, ok := run.lanes[k]; ok && was == lane {
		return
	}
	if run.lanesShared {
		run.lanes, run.lanesShared = maps.Clone(run.lanes), false
		if run.cache.reusableLanes != nil {
			run.cache.reusableLanes = run.lanes
		}
	}
	run.lanes[k] = lane
}

// addUnopened adds placeholder lanes for selected partitions that have committed offsets and no lane yet. Their groups are
// then not_yet_copied instead of no_mirrored_topics.
func (run *passRun) addUnopened() {
	if run.syncer.opt.Selects == nil {
		return
	}
	type topicMapping struct {
		dst string
		ok  bool
	}
	byTopic := make(map[string]topicMapping)
	for _, g := range run.source.Groups {
		for k := range g.Offsets {
			if _, found := run.lanes[k]; found {
				continue
			}
			mapping, found := byTopic[k.Topic]
			if !found {
				mapping.dst, mapping.ok = run.syncer.opt.Selects(k.Topic)
				byTopic[k.Topic] = mapping
			}
			if mapping.ok {
				run.setLane(k, Lane{DstTopic: mapping.dst, SrcStart: -1, SrcEnd: -1, DstStart: -1, DstEnd: -1, Readable: -1})
			}
		}
	}
}

// refreshEnds reads the source's high watermarks where a named group's offset is beyond Lane.SrcEnd. The lane's value may be
// older than the commit: a paused lane does not fetch, and a new one has not fetched yet.
func (run *passRun) refreshEnds(ctx context.Context, names []string) {
	beyond := make(map[Key]bool)
	for _, name := range names {
		for k, c := range run.source.Groups[name].Offsets {
			if lane, ok := run.lanes[k]; ok && lane.Map != nil && c.Offset > lane.SrcEnd {
				beyond[k] = true
			}
		}
	}
	if len(beyond) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, logTimeout)
	defer cancel()
	ends := run.syncer.opt.Sides.Ends(ctx, slices.Collect(maps.Keys(beyond)))
	for k := range beyond {
		lane := run.lanes[k]
		if end, ok := ends[k]; ok {
			lane.SrcEnd = max(lane.SrcEnd, end)
		} else {
			lane.SrcEnd = -1 // unknown: the old value could make a valid offset look suspect
		}
		run.setLane(k, lane)
	}
}

// logStart is a cached log start offset of a target partition, and when it was read. It is valid for one opening only: the
// next may write to a recreated topic, whose log starts lower.
type logStart struct {
	offset  int64
	at      time.Time
	opening uint64
}

// applyCachedStarts fills in unknown values of Lane.DstStart from the cache.
func (run *passRun) applyCachedStarts() {
	for k, s := range run.cache.starts {
		if lane, ok := run.lanes[k]; ok && lane.DstStart < 0 && s.opening == lane.Opening {
			lane.DstStart = s.offset
			run.setLane(k, lane)
		}
	}
}

// refreshStarts reads the target's log start offsets for the partitions of the given groups, unless they were read recently. A
// group cannot resume at an offset that retention has deleted.
func (run *passRun) refreshStarts(ctx context.Context, source Picture) {
	due := make(map[Key]bool)
	for _, g := range source.Groups {
		for k := range g.Offsets {
			lane, ok := run.lanes[k]
			if s := run.cache.starts[k]; ok && lane.Map != nil && (s.opening != lane.Opening || run.startedAt.Sub(s.at) >= recheckInterval) {
				due[k] = true
			}
		}
	}
	if len(due) == 0 {
		return
	}
	parts := make(map[Key]Key, len(due)) // target partition → source partition
	for k := range due {
		parts[Key{run.lanes[k].DstTopic, k.Partition}] = k
	}
	for dst, offset := range run.syncer.opt.Sides.Starts(ctx, slices.Collect(maps.Keys(parts))) {
		k := parts[dst]
		lane := run.lanes[k]
		run.cache.starts[k] = logStart{offset, run.startedAt, lane.Opening}
		lane.DstStart = offset
		run.setLane(k, lane)
	}
}
