package checkpoint

import (
	"context"
	"maps"
	"slices"
	"time"
)

// readLanes gets the lanes. Those of an idle link are the last pass's: rebuilding thousands of them would be most of its CPU use.
func (a *attempt) readLanes() {
	if l, ok := a.s.opt.Lanes.(idleLanes); ok && a.m.reusable != nil && l.Unchanged() {
		a.lanes, a.lanesShared = a.m.reusable, true
	} else {
		a.lanes = a.s.opt.Lanes.Lanes()
	}
	known := len(a.lanes)
	a.m.reusable = a.lanes
	if a.addUnopened(); len(a.lanes) > known {
		a.m.reusable = nil // an unopened lane lasts only while a group has an offset in it
	}
}

func (a *attempt) setLane(k Key, lane Lane) {
	if was, ok := a.lanes[k]; ok && was == lane {
		return
	}
	if a.lanesShared {
		a.lanes, a.lanesShared = maps.Clone(a.lanes), false
		if a.m.reusable != nil {
			a.m.reusable = a.lanes
		}
	}
	a.lanes[k] = lane
}

// addUnopened adds lanes for topics that the link copies and that have none yet: groups in them are not without a topic,
// they wait.
func (a *attempt) addUnopened() {
	if a.s.opt.Selects == nil {
		return
	}
	type answer struct {
		dst string
		ok  bool
	}
	asked := make(map[string]answer)
	for _, g := range a.source.Groups {
		for k := range g.Offsets {
			if _, there := a.lanes[k]; there {
				continue
			}
			is, there := asked[k.Topic]
			if !there {
				is.dst, is.ok = a.s.opt.Selects(k.Topic)
				asked[k.Topic] = is
			}
			if is.ok {
				a.setLane(k, Lane{DstTopic: is.dst, SrcStart: -1, SrcEnd: -1, DstStart: -1, DstEnd: -1, Readable: -1})
			}
		}
	}
}

// refreshEnds asks for the ends of partitions that a group which is decided about seems to be beyond: what a lane saw last
// may be older than the group's position, a paused lane sees nothing, and one that was just opened has not looked yet.
func (a *attempt) refreshEnds(ctx context.Context, names []string) {
	beyond := make(map[Key]bool)
	for _, name := range names {
		for k, c := range a.source.Groups[name].Offsets {
			if lane, ok := a.lanes[k]; ok && lane.Map != nil && c.Offset > lane.SrcEnd {
				beyond[k] = true
			}
		}
	}
	if len(beyond) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, logWait)
	defer cancel()
	ends := a.s.opt.Sides.Ends(ctx, slices.Collect(maps.Keys(beyond)))
	for k := range beyond {
		lane := a.lanes[k]
		if end, ok := ends[k]; ok {
			lane.SrcEnd = max(lane.SrcEnd, end)
		} else {
			lane.SrcEnd = -1 // only the leader can show that an offset is beyond its log
		}
		a.setLane(k, lane)
	}
}

// logStart is a target log's start, and when it was asked for. Another opening may be over another log: a topic that was
// recreated begins below where the old one did.
type logStart struct {
	offset  int64
	at      time.Time
	opening uint64
}

// knownStarts fills in where the target's logs began when they were last asked.
func (a *attempt) knownStarts() {
	for k, s := range a.m.starts {
		if lane, ok := a.lanes[k]; ok && lane.DstStart < 0 && s.opening == lane.Opening {
			lane.DstStart = s.offset
			a.setLane(k, lane)
		}
	}
}

// refreshStarts asks where the target's logs begin that groups are about to be written into: a group cannot resume
// at an offset that retention has deleted.
func (a *attempt) refreshStarts(ctx context.Context, of Picture) {
	due := make(map[Key]bool)
	for _, g := range of.Groups {
		for k := range g.Offsets {
			lane, ok := a.lanes[k]
			if s := a.m.starts[k]; ok && lane.Map != nil && (s.opening != lane.Opening || a.began.Sub(s.at) >= lookAtEach) {
				due[k] = true
			}
		}
	}
	if len(due) == 0 {
		return
	}
	parts := make(map[Key]Key, len(due)) // by the target's names
	for k := range due {
		parts[Key{a.lanes[k].DstTopic, k.Partition}] = k
	}
	for dst, offset := range a.s.opt.Sides.Starts(ctx, slices.Collect(maps.Keys(parts))) {
		k := parts[dst]
		lane := a.lanes[k]
		a.m.starts[k] = logStart{offset, a.began, lane.Opening}
		lane.DstStart = offset
		a.setLane(k, lane)
	}
}
