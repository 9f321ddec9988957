package checkpoint

import (
	"context"
	"maps"
	"slices"
	"time"
)

// readLanes gets the lanes. Those of an idle link are the last pass's: rebuilding thousands of them would be most of its CPU use.
func (run *passRun) readLanes() {
	if l, ok := run.syncer.opt.Lanes.(idleLanes); ok && run.cache.reusableLanes != nil && l.Unchanged() {
		run.lanes, run.lanesShared = run.cache.reusableLanes, true
	} else {
		run.lanes = run.syncer.opt.Lanes.Lanes()
	}
	known := len(run.lanes)
	run.cache.reusableLanes = run.lanes
	if run.addUnopened(); len(run.lanes) > known {
		run.cache.reusableLanes = nil // an unopened lane lasts only while a group has an offset in it
	}
}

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

// addUnopened adds lanes for topics that the link copies and that have none yet: groups in them are not without a topic,
// they wait.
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

// refreshEnds asks for the ends of partitions that a group which is decided about seems to be beyond: what a lane saw last
// may be older than the group's position, a paused lane sees nothing, and one that was just opened has not looked yet.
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
			lane.SrcEnd = -1 // only the leader can show that an offset is beyond its log
		}
		run.setLane(k, lane)
	}
}

// logStart is a target log's start, and when it was asked for. Another opening may be over another log: a topic that was
// recreated begins below where the old one did.
type logStart struct {
	offset  int64
	at      time.Time
	opening uint64
}

// applyCachedStarts fills in where the target's logs began when they were last asked.
func (run *passRun) applyCachedStarts() {
	for k, s := range run.cache.starts {
		if lane, ok := run.lanes[k]; ok && lane.DstStart < 0 && s.opening == lane.Opening {
			lane.DstStart = s.offset
			run.setLane(k, lane)
		}
	}
}

// refreshStarts asks where the target's logs begin that groups are about to be written into: a group cannot resume
// at an offset that retention has deleted.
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
	parts := make(map[Key]Key, len(due)) // by the target's names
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
