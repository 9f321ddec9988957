package offsetsync

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"lockstep/internal/model"
)

// lane builds one lane's offset map from its records in the state topic, applied in log order. View.mu guards it.
//
// A copied record's count is the number of records copied before it in its term. An opening's plan maps counts to source
// offsets, and its landing maps them to target offsets. Both have an entry only where the offset jumps, and are stored in
// segments of many entries. To join them is to pair the two offsets of each count. Trimming deletes the entries of copies
// that the target has deleted.
//
// Processes may race to open a lane, so openings form a chain: the first one in the log that names the newest valid one as its
// predecessor is valid, and all others are void. An opening is joined into the map as its cursor advances. Once its successor
// gives its final cursor, the rest is joined and the opening moves to past. Compaction can leave an older opening's entries
// after a newer opening, which then waits in the queue.
type lane struct {
	offsetMap     *Map
	ident         model.Identity   // the mapped topics; a topic id that a newer opening lacks is kept from older ones
	queue         []*queuedOpening // valid openings that are not fully joined; the last is the newest
	joinedCount   int64            // the count, in the term of queue[0], of the next record to join
	gaps          []model.Gap
	trimmedSrcEnd *int64        // source offset after the last trimmed record (trimValue.Behind); nil if unknown
	void          []openingID   // void openings that are still in the log
	past          []pastOpening // fully joined openings that are still in the log, oldest first
	fault         error         // why the map does not reach the newest cursor; nil if it does
	// dstLogStart is the highest target log start offset that View.DropBefore was given since an opening started an empty map.
	dstLogStart int64
	// oldestOpening is the number of the oldest opening whose records the mirror may still hold. gapOpenings[i] is the number of
	// the opening that found gaps[i].
	oldestOpening  uint64
	gapOpenings    []uint64
	gapKeys        []string     // of the gaps that are still in the log
	caughtUp       time.Time    // see LaneState.CaughtUp
	failbackOrigin model.Cursor // see LaneState.Turned
}

// pastOpening is a fully joined opening, remembered so that Trim can delete its records.
type pastOpening struct {
	openingID
	dstEnd                   int64 // target offset at which its successor starts; 0 after markAllTrimmable
	lastPlanSeg, lastLandSeg int   // its last segments' numbers
}

// queuedOpening is a valid opening with the entries and cursors that were read for it.
type queuedOpening struct {
	Opening
	chained    bool // its predecessor was read, which proves it valid; see followedBy
	plan, land jumpList
	sentEpochs []model.EpochStart // the source's leader epochs, as last stored by Store.Plan
	// latestCursor is the newest stored cursor. usableCursor is the newest one whose entries have all been read.
	latestCursor, usableCursor *cursorValue
}

func (o *queuedOpening) id() openingID { return openingID{o.N, o.Nonce} }

// newest returns the newest valid opening, nil when there is none.
func (l *lane) newest() *queuedOpening {
	if len(l.queue) == 0 {
		return nil
	}
	return l.queue[len(l.queue)-1]
}

// started reports whether the lane has state: an opening that is not provisional. Provisional openings are the
// placeholders that Store.Adopt and Store.Retire write.
func (l *lane) started() bool { return l != nil && len(l.queue) > 0 && !l.newest().Provisional }

// find returns the queued opening with that id, or nil.
func (l *lane) find(id openingID) *queuedOpening {
	for _, o := range l.queue {
		if o.id() == id {
			return o
		}
	}
	return nil
}

// applyOpening queues a valid opening, or records it as void. The map starts empty again if either topic was recreated or
// the mirror is rebuilt (Anew).
func (l *lane) applyOpening(o Opening) {
	last := l.newest()
	if last != nil && !last.followedBy(o) {
		if last.id() != (openingID{o.N, o.Nonce}) {
			l.void = append(l.void, openingID{o.N, o.Nonce})
		}
		return
	}
	chained := last != nil && o.Prev == last.Nonce
	if last != nil && !chained { // o does not continue last, which was void or trimmed: start again from o
		l.void = append(l.void, last.id())
		l.queue = nil
		last = nil
	}
	if chained && o.Closed != nil && o.EmptiedBelow == 0 { // releases up to 0.4.0 do not store it
		o.inheritEmptied(last.Opening)
	}
	queued := &queuedOpening{chained: chained, Opening: o, plan: newJumpList(point{o.Origin.Count, o.Origin.Src}), land: newJumpList(point{o.Origin.Count, o.Origin.Dst})}
	known, same := mergeIdentity(l.ident, o.Identity)
	l.ident = known
	otherTopic := !same || o.Recreated
	replacesProvisional := last != nil && last.Provisional && o.Closed == nil
	if last == nil || otherTopic || o.Anew || replacesProvisional {
		l.markAllTrimmable() // earlier copies must never be used for a translation again
		l.queue = []*queuedOpening{queued}
		l.offsetMap = nil
		l.trimmedSrcEnd = nil
		l.dstLogStart = 0
		l.oldestOpening = o.N
		l.failbackOrigin = model.Cursor{}
		l.startJoin(queued)
	} else {
		l.queue = append(l.queue, queued)
	}
	if o.retires() {
		l.gaps, l.gapOpenings = nil, nil
	}
	if strings.HasPrefix(o.Term.Owner, FailbackOwner) {
		l.failbackOrigin = o.Origin
	}
	l.updateMap()
}

// markAllTrimmable lets the next Trim delete the records of all openings so far.
func (l *lane) markAllTrimmable() {
	for _, o := range l.queue {
		l.past = append(l.past, pastOpening{openingID: o.id(), lastPlanSeg: o.plan.seg, lastLandSeg: o.land.seg})
	}
	for i := range l.past {
		l.past[i].dstEnd = 0
	}
}

// mergeIdentity reports whether two identities can refer to the same source and target topics. If so, known is now with its
// missing topic ids taken from old. A cluster without topic ids reports zeros.
func mergeIdentity(old, now model.Identity) (known model.Identity, same bool) {
	known = now
	for _, id := range []struct{ known, old *model.TopicID }{{&known.Src, &old.Src}, {&known.Dst, &old.Dst}} {
		switch {
		case id.known.IsZero():
			*id.known = *id.old
		case !id.old.IsZero() && *id.old != *id.known:
			return now, false
		}
	}
	return known, old.DstTopic == now.DstTopic
}

// followedBy reports whether n is the valid successor of o, or replaces it.
//
// A process writes an opening only after it has read the log to its end and found the predecessor valid. So skipped numbers
// belong to valid openings that were trimmed. And if a lane's first remaining opening is not the one that its successor names,
// it is a void opening that outlived the valid one: compaction removes trimmed records gradually.
func (o *queuedOpening) followedBy(n Opening) bool {
	switch {
	case n.N > o.N+1:
		return true
	case n.N == o.N+1:
		return n.Prev == o.Nonce || !o.chained
	}
	return false
}

// applyOpeningTombstone removes an opening. If it is still queued, the older queued openings go too, and the map restarts at
// the next one. Without a next one, the lane has no state.
func (l *lane) applyOpeningTombstone(id openingID) {
	l.void = slices.DeleteFunc(l.void, func(v openingID) bool { return v == id })
	if i := slices.IndexFunc(l.past, func(p pastOpening) bool { return p.openingID == id }); i >= 0 {
		l.past = slices.Delete(l.past, i, i+1)
		l.oldestOpening = max(l.oldestOpening, id.n+1)
	}
	i := slices.IndexFunc(l.queue, func(o *queuedOpening) bool { return o.id() == id })
	if i < 0 {
		return
	}
	l.queue = slices.Delete(l.queue, 0, i+1)
	l.offsetMap = nil
	l.fault = nil
	if len(l.queue) > 0 {
		l.startJoin(l.queue[0])
		l.updateMap()
	}
}

// applySegment applies a new or longer segment of a plan or landing.
func (l *lane) applySegment(kind string, id openingID, seg int, value []byte) error {
	o := l.find(id)
	if o == nil { // the opening is void or fully joined
		l.recordLateSegment(kind, id, seg)
		return nil
	}
	list := &o.plan
	if kind == kindLand {
		list = &o.land
	}
	if err := list.apply(seg, value); err != nil {
		return err
	}
	l.updateMap()
	return nil
}

// applySegmentTombstone records that a segment is no longer stored. Entries that were read from it stay valid.
func (l *lane) applySegmentTombstone(r parsedKey) {
	o := l.find(r.id)
	if o == nil {
		return
	}
	switch r.kind {
	case kindPlan:
		o.plan.forgetSegment(r.seg)
	case kindLand:
		o.land.forgetSegment(r.seg)
	}
}

// recordLateSegment records a segment that a stale worker wrote for a past opening, so that Trim deletes it too.
func (l *lane) recordLateSegment(kind string, id openingID, seg int) {
	for i := range l.past {
		p := &l.past[i]
		switch {
		case p.openingID != id:
		case kind == kindPlan:
			p.lastPlanSeg = max(p.lastPlanSeg, seg)
		default:
			p.lastLandSeg = max(p.lastLandSeg, seg)
		}
	}
}

// applyTrim applies a trim record, which announces that an opening's oldest entries are deleted.
func (l *lane) applyTrim(id openingID, t trimValue) error {
	o := l.find(id)
	if o == nil {
		return nil
	}
	if err := errors.Join(o.plan.applyTrim(t.PlanN), o.land.applyTrim(t.LandN)); err != nil {
		return err
	}
	l.trimmedSrcEnd = t.Behind
	if l.offsetMap != nil && l.offsetMap.start.Dst <= t.Dst {
		l.offsetMap.lowerSrcStart(l.trimmedSrcEnd)
	}
	l.updateMap()
	return nil
}

// applyCursor applies a stored cursor, unless one with a higher count was read before.
func (l *lane) applyCursor(id openingID, c cursorValue) {
	o := l.find(id)
	if o == nil || o.latestCursor != nil && c.Count < o.latestCursor.Count {
		return
	}
	o.latestCursor = &c
	if c.CaughtUp != 0 {
		l.caughtUp = time.UnixMilli(c.CaughtUp).UTC()
	}
	l.updateMap()
}

// updateMap joins the queued openings into the map, oldest first. If it cannot reach the newest cursor, l.fault says why.
func (l *lane) updateMap() {
	for _, o := range l.queue {
		o.promoteCursor()
	}
	l.fault = nil
	for len(l.queue) > 1 {
		l.fault = l.joinToEnd(l.queue[0], l.queue[1].Closed)
		if l.fault != nil {
			return
		}
		done := l.queue[0]
		l.queue = slices.Delete(l.queue, 0, 1)
		l.past = append(l.past, pastOpening{done.id(), l.queue[0].Origin.Dst, done.plan.seg, done.land.seg})
		l.startJoin(l.queue[0])
	}
	l.fault = l.joinToCursor(l.queue[0])
}

// promoteCursor makes the latest cursor usable once all entries that it depends on have been read. Compaction can leave a
// cursor before its plan's last segment, and joining it with the shorter plan would give wrong offsets.
func (o *queuedOpening) promoteCursor() {
	if c := o.latestCursor; c != nil && c != o.usableCursor && o.plan.total >= c.PlanN && o.land.total >= c.LandN {
		o.usableCursor = c
	}
}

// startJoin prepares the map for joining o. From its origin on, o overrides all earlier openings.
func (l *lane) startJoin(o *queuedOpening) {
	origin := o.Origin
	l.joinedCount = origin.Count
	if l.offsetMap == nil {
		l.startMap(origin.Src, origin.Dst)
		return
	}
	if origin.Src > l.offsetMap.start.Src && origin.Dst >= l.offsetMap.start.Dst {
		l.offsetMap.truncate(origin.Src, origin.Dst)
		if c := o.Closed; c != nil && l.offsetMap.end.Dst > c.Cursor.Dst {
			l.offsetMap.truncate(origin.Src, c.Cursor.Dst) // the target's log was truncated: a marker is now at an offset that held a record
		}
		l.appendMark(origin)
		return
	}
	l.offsetMap = NewMap(origin.Src, origin.Dst)
}

// appendMark adds a mark, a span of no records, at the offsets where an opening starts.
func (l *lane) appendMark(origin model.Cursor) {
	if err := l.offsetMap.Append(model.Span{Src: origin.Src, Dst: origin.Dst}); err != nil {
		l.offsetMap = NewMap(origin.Src, origin.Dst) // unreachable: the map was truncated at the origin
	}
}

// joinToCursor joins an opening up to its usable cursor. It returns an error while entries for a later cursor are missing.
func (l *lane) joinToCursor(o *queuedOpening) error {
	if o.usableCursor == nil {
		if o.latestCursor != nil {
			return missingEntriesError(o, o.latestCursor.PlanN, o.latestCursor.LandN)
		}
		return nil
	}
	if err := o.checkCursor(o.usableCursor.Cursor); err != nil {
		return err
	}
	if err := l.join(o, o.usableCursor.Count); err != nil {
		return err
	}
	if err := l.offsetMap.SetEnd(o.usableCursor.Src, o.usableCursor.Dst); err != nil {
		return fmt.Errorf("lane start %d: the stored cursor is %d → %d: %w", o.N, o.usableCursor.Src, o.usableCursor.Dst, err)
	}
	if o.usableCursor != o.latestCursor {
		return missingEntriesError(o, o.latestCursor.PlanN, o.latestCursor.LandN)
	}
	return nil
}

// checkCursor rejects a cursor that is not after its last record, according to the plan or the landing.
func (o *queuedOpening) checkCursor(c model.Cursor) error {
	src, _, hasSrc := o.plan.offsetOf(c.Count - 1)
	dst, _, hasDst := o.land.offsetOf(c.Count - 1)
	if c.Count > o.Origin.Count && (hasSrc && c.Src <= src || hasDst && c.Dst <= dst) {
		return fmt.Errorf("lane start %d: the cursor %d → %d disagrees with the stored source and target offsets, which put record %d at %d → %d", o.N, c.Src, c.Dst, c.Count-1, src, dst)
	}
	return nil
}

func missingEntriesError(o *queuedOpening, planN, landN int64) error {
	return fmt.Errorf("lane start %d: %d of %d source offset entries and %d of %d target offset entries have been read", o.N, min(o.plan.total, planN), planN, min(o.land.total, landN), landN)
}

// joinToEnd joins an opening up to the final cursor that its successor recorded in c. After an error no later opening is
// joined, so the map ends at the last certain record.
func (l *lane) joinToEnd(o *queuedOpening, c *Closed) error {
	if c == nil {
		return l.joinToCursor(o)
	}
	if o.plan.total < c.PlanN || o.land.total < c.LandN {
		return missingEntriesError(o, c.PlanN, c.LandN)
	}
	o.plan.close(c.PlanN)
	o.land.close(c.LandN)
	if len(c.Landings) > 0 {
		first := c.Landings[0].Count
		l.rewind(o, first)
		o.land.replaceFrom(first, landPoints(c.Landings))
	}
	l.rewind(o, c.Cursor.Count)
	if err := o.checkCursor(c.Cursor); err != nil {
		return err
	}
	return l.join(o, c.Cursor.Count)
}

// rewind removes the records with counts in [to, l.joinedCount) from the map, and restores their plan entries so that they can
// be joined again. The successor has the last word: it may end the opening before its stored cursor, or replace stored
// landings with those that it recovered from the target's batch headers.
func (l *lane) rewind(o *queuedOpening, to int64) {
	if to = max(to, o.Origin.Count); to >= l.joinedCount {
		return
	}
	var pts []point
	cut := l.offsetMap.removeLastRecords(l.joinedCount - to)
	n := l.joinedCount
	for i := len(cut) - 1; i >= 0; i-- {
		n -= cut[i].N
		pts = append(pts, point{n, cut[i].Src})
	}
	slices.Reverse(pts)
	rest := slices.DeleteFunc(slices.Clone(o.plan.pts), func(p point) bool { return p.Count < l.joinedCount })
	o.plan.pts = append(pts, rest...)
	l.joinedCount = n
	if to == o.Origin.Count && n == to {
		l.appendMark(o.Origin)
	}
}

// join appends the records with counts in [l.joinedCount, to) to the map.
func (l *lane) join(o *queuedOpening, to int64) error {
	if err := l.skipTrimmed(o, to); err != nil {
		return err
	}
	for l.joinedCount < to {
		src, untilSrc, hasSrc := o.plan.offsetOf(l.joinedCount)
		dst, untilDst, hasDst := o.land.offsetOf(l.joinedCount)
		if !hasSrc || !hasDst {
			return fmt.Errorf("lane start %d: no stored entry gives the source and target offset of record %d", o.N, l.joinedCount)
		}
		n := min(to, untilSrc, untilDst) - l.joinedCount
		if err := l.offsetMap.Append(model.Span{Src: src, Dst: dst, N: n}); err != nil {
			return fmt.Errorf("lane start %d: record %d: %w", o.N, l.joinedCount, err)
		}
		l.joinedCount += n
	}
	o.plan.dropJoined(l.joinedCount)
	o.land.dropJoined(l.joinedCount)
	return nil
}

// skipTrimmed skips records whose entries were trimmed because they are below the target's log start offset.
func (l *lane) skipTrimmed(o *queuedOpening, to int64) error {
	planFrom, hasPlan := o.plan.firstCount()
	landFrom, hasLand := o.land.firstCount()
	from := max(planFrom, landFrom)
	if l.joinedCount >= to || hasPlan && hasLand && from <= l.joinedCount {
		return nil
	}
	if !hasPlan || !hasLand || from >= to {
		return fmt.Errorf("lane start %d: no stored entry reaches record %d", o.N, to-1)
	}
	src, _, _ := o.plan.offsetOf(from)
	dst, _, _ := o.land.offsetOf(from)
	l.startMap(src, dst)
	l.joinedCount = from
	return nil
}

// startMap starts an empty map at the given offsets, or at l.trimmedSrcEnd if that source offset is lower. Nothing was copied
// in between, so a group that has committed an offset there has missed no copy.
func (l *lane) startMap(src, dst int64) {
	l.offsetMap = NewMap(src, dst)
	l.offsetMap.lowerSrcStart(l.trimmedSrcEnd)
}

// mapSnapshot returns a clone of the map. As long as the target holds any of them, it includes the copies that spans cannot
// describe: those that a failback left out of order (Prior and Late), and those from before the map's start (Unmapped).
func (l *lane) mapSnapshot() *Map {
	m := l.offsetMap.Clone()
	o := l.newest()
	if p := o.Prior; p != nil && p.Where.end.Dst > l.dstLogStart {
		m.prior = p
	}
	if o.Late != nil && o.Late.end.Dst > l.dstLogStart {
		m.late = o.Late
	}
	if u := o.Unmapped; u != nil && m.start.Src <= u.SrcTo { // a later start means that the target has deleted mapped records too
		m.unmapped = u.remaining(l.dstLogStart, m.start.Dst)
	}
	if o.ShiftedBelow > l.dstLogStart {
		m.shiftedBelow = o.ShiftedBelow
	}
	m.adoption = o.Adoption
	m.rules = o.Rules
	m.rulesFrom = o.RulesFrom
	return m
}

// snapshot returns the lane's state. The result shares only memory that the lane never modifies.
func (l *lane) snapshot() LaneState {
	o := l.newest()
	s := LaneState{
		Opening: o.Opening, Cursor: o.Origin, Epochs: o.Epochs, Gaps: slices.Clip(l.gaps), Map: l.mapSnapshot(), Fault: l.fault,
		Plan: jumps(o.plan.pts), Landings: landings(o.land.pts), planN: o.plan.total, landN: o.land.total,
		CaughtUp: l.caughtUp, Turned: l.failbackOrigin, repaired: l.repairedGaps(), sentEpochs: o.sentEpochs,
	}
	if o.Adoption != nil {
		s.AdoptedTo = o.Adoption.To
	}
	if o.usableCursor != nil {
		s.Cursor, s.Clean = o.usableCursor.Cursor, o.usableCursor.Clean
		if len(o.usableCursor.Epochs) > 0 {
			s.Epochs = o.usableCursor.Epochs
		}
	}
	return s
}
