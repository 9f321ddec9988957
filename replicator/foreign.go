package replicator

import (
	"context"
	"time"

	"lockstep/internal/base/pause"
	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator/batch"
	"lockstep/replicator/internal/logread"
)

// Another producer's records in a mirror are found in three ways: between two batches of a lane (see inspect), after the last
// batch of a lane that is idle, paused or without its source topic, and by recovery.

// The pause between two checks of the idle lanes grows with the number of lanes.
const (
	foreignEvery   = 5 * time.Second
	foreignPerLane = 5 * time.Millisecond
	foreignAtMost  = time.Minute
)

// foreignState is what a lane knows of other producers.
type foreignState struct {
	checkedTo int64         // the target offset below which their records are reported
	unstored  model.Foreign // their records that storeForeign has not stored yet
	logged    bool
	// inheritedTo is the mirror's end offset at the first check, if this process had not opened the lane. The previous process may
	// have counted the records below it in the metric.
	inheritedTo int64
	listed      bool // there was a first check
}

func (mc *mirrorChecks) storesForeign() bool { return mc.opt.Foreign != nil && !mc.opt.Staging }

// watchForeign checks the idle lanes and stores all findings, until ctx ends.
func (mc *mirrorChecks) watchForeign(ctx context.Context) {
	for wait := foreignEvery; mc.storesForeign() && pause.For(ctx, wait); {
		lanes := mc.all()
		mc.checkIdle(ctx, lanes)
		mc.storeForeign(ctx, lanes)
		wait = min(max(foreignEvery, time.Duration(len(lanes))*foreignPerLane), foreignAtMost)
	}
}

// checkIdle reads the headers after the cursors of lanes whose mirror has grown without them.
func (mc *mirrorChecks) checkIdle(ctx context.Context, lanes []*lane) {
	ctx, cancel := context.WithTimeout(kafka.SkipSilent(ctx), requestTimeout)
	defer cancel()
	idle, parts := byPart(lanes, (*lane).dstPart, func(l *lane) bool { _, ok := mc.uncheckedFrom(l); return ok })
	if len(idle) == 0 {
		return
	}
	var grown []kafka.Part
	ends := mc.dst.ListOffsets(ctx, parts, kafka.AtEnd, false)
	for p, end := range ends {
		if end.Err != nil {
			continue
		}
		idle[p].noteMirrorEnd(end.Offset)
		if at, ok := mc.uncheckedFrom(idle[p]); ok && end.Offset > at {
			grown = append(grown, p)
		}
	}
	if len(grown) == 0 || mc.view.Barrier(ctx) != nil { // read all terms, or a newer owner's batches would seem foreign: it stores its term before it writes
		return
	}
	ours, pauses, starts := mc.producers(), mc.pauses(), mc.dst.ListOffsets(ctx, grown, kafka.AtStart, false)
	logread.InRounds(ctx, nil, mc.dst, mc.atOnce, len(grown), func(i int, _, dst logread.Cluster) {
		p, l := grown[i], idle[grown[i]]
		at, ok := mc.uncheckedFrom(l)
		if !ok || pauses.Final(l.id.Topic) {
			return
		}
		var noops logscan.Noops
		for h, b := range logread.Batches(ctx, dst, p, max(at, starts[p].Offset), ends[p].Offset) {
			own := ours[h.PID] && !h.Control() // after an unclean stop, a paused lane has batches beyond its stored cursor
			if b.Err != nil || own && l.currentPhase().open() {
				return // the next check tries again
			}
			mc.foreignBatch(l, h, own || noops.Only(h, b.Raw))
		}
	})
}

// uncheckedFrom returns the first target offset that was not checked, and whether the mirror is to be checked now.
func (mc *mirrorChecks) uncheckedFrom(l *lane) (int64, bool) {
	l.mu.Lock()
	from, checkedTo, open, byStoredCursor := l.holes.endLocked(l.landing.cursor), l.target.foreign.checkedTo, l.phase.open(), l.pausedOrDeletedLocked()
	idle := !l.draining && !l.target.inspecting && !l.awaitsResponseLocked()
	l.mu.Unlock()
	if !byStoredCursor {
		return max(from, checkedTo), open && idle
	}
	// The lane's own cursor may be unset, or older than what a failback or a discard has stored.
	st, ok := mc.view.Lane(l.id)
	stored, mirror := dstPartOf(l.id, st), l.dstPart()
	return max(st.Cursor.Dst, checkedTo), idle && ok && !Ended(st) && stored.Topic == mirror.Topic && !stored.ID.Differs(mirror.ID)
}

// noteMirrorEnd sets inheritedTo at the first check.
func (l *lane) noteMirrorEnd(end int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := &l.target.foreign
	if !s.listed && !l.opening.local {
		s.inheritedTo = end
	}
	s.listed = true
}

// inherited reports whether a target offset was written before this process first checked the mirror.
func (s *targetState) inherited(dst int64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return dst < s.foreign.inheritedTo
}

// foreignBatch reports a batch as another producer's. Markers and harmless batches, such as a schema registry's NOOP records, only count as checked.
func (mc *mirrorChecks) foreignBatch(l *lane, h batch.Header, harmless bool) {
	f := model.Foreign{From: h.BaseOffset, To: h.Next()}
	if !h.Control() && !harmless {
		f.Records = int64(h.Count)
	}
	if n := mc.noteForeign(l, f); n > 0 && !l.target.inherited(f.From) {
		mc.metrics.foreign.WithLabelValues(mc.opt.Link, l.id.Topic).Add(float64(n))
	}
}

// noteForeign keeps records for storeForeign, logs a lane's first ones, and returns how many are new to this process.
func (mc *mirrorChecks) noteForeign(l *lane, f model.Foreign) int64 {
	if mc.opt.Staging {
		return 0
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	s := &l.target.foreign
	f = f.After(s.checkedTo)
	s.checkedTo = max(s.checkedTo, f.To)
	s.unstored = s.unstored.Join(f)
	if f.Records > 0 && !s.logged {
		s.logged = true
		mc.log.Warn("another producer wrote to a mirror topic", "topic", l.dstPart().Topic, "partition", l.id.Partition,
			"dst_from", f.From, "dst_to", f.To, "records", f.Records)
	}
	return f.Records
}

// notInspected counts offsets that could not be read as another producer's. They are not stored, since they may be markers.
func (mc *mirrorChecks) notInspected(l *lane, ranges []foreignRange, err error) {
	if mc.opt.Staging || len(ranges) == 0 {
		return
	}
	for _, r := range ranges {
		mc.metrics.foreign.WithLabelValues(mc.opt.Link, l.id.Topic).Add(float64(r.to - r.from))
	}
	mc.log.Debug("inspect target log", "lane", l.id.String(), "error", err)
}

// storeForeign passes the lanes' unstored findings to Options.Foreign. After an error the next call passes them again.
func (mc *mirrorChecks) storeForeign(ctx context.Context, lanes []*lane) {
	if !mc.storesForeign() {
		return
	}
	found := make(map[model.Lane]model.Foreign)
	for _, l := range lanes {
		l.mu.Lock()
		if f := l.target.foreign.unstored; f.Records > 0 {
			found[l.id] = f
		}
		l.mu.Unlock()
	}
	if len(found) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	if err := mc.opt.Foreign(ctx, found); err != nil {
		mc.log.Debug("store other producers' records", "error", err)
		return
	}
	for _, l := range lanes {
		l.mu.Lock()
		if f, stored := &l.target.foreign.unstored, found[l.id]; stored.Records > 0 && f.From == stored.From {
			f.From, f.Records = stored.To, f.Records-stored.Records
		}
		l.mu.Unlock()
	}
}

// beginLocked forgets the findings in a log that an opening has emptied or replaced.
func (s *foreignState) beginLocked(o offsetsync.Opening) {
	if o.Anew || o.Origin.Dst < s.checkedTo {
		*s = foreignState{checkedTo: o.Origin.Dst}
	}
}
