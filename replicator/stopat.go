package replicator

import (
	"context"
	"fmt"
	"slices"
	"time"

	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/internal/slicelog"
	"lockstep/internal/when"
	"lockstep/replicator/batch"
	"lockstep/replicator/internal/logread"
)

// A lane ends before its first record whose timestamp is not below stop_at. If there is none, it ends at the high watermark that the
// source has once that time has passed. The end is stored: after a restart the lane does not fetch to find it again, and so does not
// take records that the source has deleted after its end for a gap.

// stopGrace is how long after stop_at a partition may still receive older records, because of producers' batching and clocks.
const stopGrace = 5 * time.Second

// stopState is a lane's progress toward stop_at. It is guarded by lane.mu, and replaced at each opening.
type stopState struct {
	at       int64 // stop_at in milliseconds since 1970
	end      int64 // the high watermark after that time; -1: not listed yet
	expected int64 // the offset that the source listed for that time, which bounds the lag; -1: none
	cut      bool  // the next record's timestamp is at or after stop_at
	finished bool  // all before the end is acknowledged, and the end is stored
}

// ended reports whether the lane is to fetch and prepare nothing more. s may be nil.
func (s *stopState) ended() bool { return s != nil && (s.cut || s.finished) }

// stopSetting names a relative stop_at in the state topic. It is "" for any other.
func (t Tuning) stopSetting() string {
	if !t.Stop.Relative {
		return ""
	}
	return "stop_at-" + t.Stop.Name()
}

// stopAt returns a topic's stop_at in milliseconds since 1970, and false if it has none.
func (sl *slicer) stopAt(t Tuning, topic string) (int64, bool) {
	t = sl.sliced(t, topic)
	switch {
	case t.Stop.IsZero():
		return 0, false
	case t.Stop.Relative:
		return max(0, t.Stop.From(sl.sliceNow(t.stopSetting(), topic)).UnixMilli()), true
	}
	return t.Stop.At.UnixMilli(), true
}

// beginStopLocked applies stop_at to a lane that is at its cursor.
func (sl *slicer) beginStopLocked(l *lane) {
	at, stops := sl.stopAt(sl.tuning(), l.id.Topic)
	l.stopAt = nil
	if !stops {
		return
	}
	sl.hadStop.Store(true) // stop_at may come from a stored period, which Tune does not see
	l.stopAt = &stopState{at: at, end: -1, expected: -1}
	if sl.opt.Slices != nil {
		end, ok := sl.opt.Slices.End(l.id)
		l.stopAt.finished = ok && end.Stop >= at && end.Src == l.landing.cursor.Src && !end.Topic.Differs(l.ident.Src)
	}
}

// retuneStop applies a changed stop_at. A lane that has ended is reopened if the time is later, since it discarded what it had
// fetched beyond its end. It returns stop_at if the source's offsets are due to be listed for it.
func (sl *slicer) retuneStop(l *lane, t Tuning, now time.Time) (at int64, list bool) {
	at, stops := sl.stopAt(t, l.id.Topic)
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.stopAt
	switch {
	case !l.runningLocked():
	case s.ended() && (!stops || at > s.at):
		l.reopenLocked()
	case s.ended():
	case !stops:
		l.stopAt = nil
	default:
		if s == nil || s.at != at {
			l.stopAt = &stopState{at: at, end: -1, expected: -1}
		}
		return at, l.stopAt.end < 0 && now.Sub(time.UnixMilli(at)) >= stopGrace
	}
	return 0, false
}

// FinishLanes applies a changed stop_at, and finishes the lanes that have reached it. Run calls it every second.
func (m *Manager) FinishLanes(ctx context.Context) {
	t := m.tuning()
	if err := m.slicer.storeNow(ctx); err != nil {
		m.log.Debug("apply start and stop_at", "error", err)
		return
	}
	if !m.slicer.hadStop.Load() {
		return
	}
	lanes, now, due := m.all(), m.now(), make(map[int64][]*lane)
	for _, l := range lanes {
		if at, list := m.slicer.retuneStop(l, t, now); list {
			due[at] = append(due[at], l)
		}
	}
	for at, lanes := range due {
		m.slicer.listStop(ctx, at, lanes)
	}
	m.slicer.storeEnds(ctx, m.slicer.atStop(lanes))
}

// listStop lists where lanes end whose stop_at has passed. The high watermark counts, and not the last stable offset: an open
// transaction may hold older records.
func (sl *slicer) listStop(ctx context.Context, at int64, lanes []*lane) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	parts := xslices.Map(lanes, (*lane).srcPart)
	ends, first := sl.src.ListOffsets(ctx, parts, kafka.AtEnd, false), sl.src.ListOffsets(ctx, parts, at, false)
	for i, l := range lanes {
		l.mu.Lock()
		if s, end := l.stopAt, ends[parts[i]]; s != nil && s.at == at && end.Err == nil && end.Offset >= 0 {
			s.end, s.expected = end.Offset, first[parts[i]].Offset
		}
		l.mu.Unlock()
	}
}

// atStop returns the ends of the lanes that have copied everything before stop_at, and are not finished yet.
func (sl *slicer) atStop(lanes []*lane) map[*lane]slicelog.End {
	ends := make(map[*lane]slicelog.End)
	for _, l := range lanes {
		l.mu.Lock()
		s, ok := l.stopAt, l.mayFinishLocked()
		if !ok {
			l.mu.Unlock()
			continue
		}
		end, next := slicelog.End{Stop: s.at, Src: l.landing.cursor.Src, Topic: l.ident.Src}, l.fetch.next
		passed := s.cut || s.end >= 0 && end.Src >= s.end
		// Retention or compaction may have left no record between the cursor and the high watermark.
		idle := s.end >= 0 && l.fetch.idleAt == next && l.source.readableLocked() >= s.end && len(l.prepare.chunks) == 0 && l.prepare.refusal == nil
		beyond := next >= s.end
		l.mu.Unlock()
		if passed || idle && (beyond || sl.noRecords(map[kafka.Part]kafka.Read{l.srcPart(): {Offset: next, MaxBytes: logread.OneBatchFetch}})) {
			ends[l] = end
		}
	}
	return ends
}

// mayFinishLocked reports whether a lane with stop_at is not finished, and has no batch that is not acknowledged.
func (l *lane) mayFinishLocked() bool {
	return l.stopAt != nil && !l.stopAt.finished && l.runningLocked() && !l.prepare.running &&
		l.send.emptyLocked() && l.plan.writes == 0
}

// storeEnds stores the cursors and ends of lanes, and then shows them as finished. What fails is repeated a second later.
func (sl *slicer) storeEnds(ctx context.Context, ends map[*lane]slicelog.End) {
	if len(ends) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	byID, lanes := make(map[model.Lane]slicelog.End, len(ends)), make([]*lane, 0, len(ends))
	for l, end := range ends {
		byID[l.id] = end
		lanes = append(lanes, l)
	}
	sl.recorder.save(ctx, lanes, false)
	if sl.opt.Slices != nil {
		if err := sl.opt.Slices.SetEnds(ctx, byID); err != nil {
			sl.log.Debug("store that lanes have reached stop_at", "error", err)
			return
		}
	}
	for l, end := range ends {
		sl.finish(l, end)
	}
}

// finish shows the lane as finished, unless it has moved since its end was taken.
func (sl *slicer) finish(l *lane, end slicelog.End) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.mayFinishLocked() || l.stopAt.at != end.Stop || l.landing.cursor.Src != end.Src || l.landing.saved != l.landing.cursor {
		return
	}
	l.stopAt.finished = true
	l.dropBuffersLocked()
	l.clearFaultLocked(sl.now())
}

// showFinishedLocked sets the state of a finished lane, and reports whether it is one.
func (sl *slicer) showFinishedLocked(l *lane, now time.Time) bool {
	if l.stopAt == nil || !l.stopAt.finished {
		return false
	}
	detail := fmt.Sprintf("reached stop_at, %s, at source offset %d", when.Text(time.UnixMilli(l.stopAt.at)), l.landing.cursor.Src)
	if log := sl.opt.Slices; log != nil && log.Period(l.id.Topic).To.UnixMilli() == l.stopAt.at {
		detail += "; --to has set that time until the next refresh"
	}
	l.reportLocked(model.StateFinished, model.ReasonNone, detail, now)
	return true
}

// afterStopLocked returns how many readable offsets are known to be after the lane's end. prepared is the next source offset to
// prepare. s may be nil.
func (s *stopState) afterStopLocked(readable, prepared int64) int64 {
	switch {
	case s.ended():
		return max(0, readable-prepared)
	case s != nil && s.expected >= prepared:
		return max(0, readable-s.expected)
	}
	return 0
}

// stopCut is the part of a batchBuilder that finds a lane's end.
type stopCut struct {
	stops bool
	at    int64 // as stopState.at
	found bool
	below int64 // once found: the offset of the first record that is not copied
}

func (s *stopState) cutter() stopCut {
	if s == nil {
		return stopCut{}
	}
	return stopCut{stops: true, at: s.at}
}

// addUpToStop adds a batch, or only its records before the first one whose timestamp has reached stop_at.
func (w *batchBuilder) addUpToStop(h batch.Header, b []byte) {
	if !w.stop.stops || h.MaxTimestamp < w.stop.at {
		w.addBatch(h, b)
		return
	}
	rs, err := w.codecs.AppendRecords(nil, b, w.at.src)
	if err != nil {
		w.refuseCorrupt(h, err)
		return
	}
	i := slices.IndexFunc(rs, func(r batch.Record) bool { return r.Timestamp >= w.stop.at })
	if i < 0 { // the newest record is before the cursor, or was compacted away
		w.addBatch(h, b)
		return
	}
	w.stop.found = true
	w.stop.below = rs[i].Offset
	if i > 0 {
		w.rebuild(h, b)
	}
	w.stop.found = !w.halted()
	if w.stop.found && i > 0 {
		w.advance(h, w.stop.below)
	}
}

// excludes reports whether a record is at or after the end that was found.
func (c stopCut) excludes(r batch.Record) bool { return c.found && r.Offset >= c.below }
