package offsetsync

import (
	"context"
	"slices"
	"strconv"

	"lockstep/internal/model"
	"lockstep/internal/statelog"
)

// Trim deletes the state records that only concern target offsets below logStart, and drops those offsets from the view's map.
// It deletes past openings with their records and void competitors, old segments of the current opening, and old seals, and
// returns the number of tombstones. This store must have the lane open: no other process knows which of the current opening's
// entries are still needed.
func (s *Store) Trim(ctx context.Context, l model.Lane, logStart int64) (int, error) {
	w, err := s.writerOf(l)
	if err != nil {
		return 0, err
	}
	if len(s.view.trimmable(l, w.id, logStart).keys) == 0 {
		s.view.DropBefore(l, logStart)
		return 0, nil
	}
	held, err := s.acquire(ctx, []model.Lane{l}, planning, saving)
	if err != nil {
		return 0, err
	}
	defer s.release(held, planning, saving)
	n, err := s.trim(ctx, l, held[l], logStart)
	if err != nil {
		return 0, &LaneError{l, err}
	}
	s.view.DropBefore(l, logStart)
	return n, nil
}

func (s *Store) writerOf(l model.Lane) (*laneWriter, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if w := s.lanes[l]; w != nil {
		return w, nil
	}
	return nil, &LaneError{l, ErrNotOpen}
}

// trim writes the tombstones. The caller holds both of the lane's gates. The view must catch up first: a merged segment has
// the number of the first segment that it replaced, and must not be deleted as if it were that one.
func (s *Store) trim(ctx context.Context, l model.Lane, w *laneWriter, logStart int64) (int, error) {
	if w == nil {
		return 0, ErrNotOpen
	}
	if err := s.view.Barrier(ctx); err != nil {
		return 0, err
	}
	t := s.view.trimmable(l, w.id, logStart)
	var entries []statelog.Entry
	if t.needsTrimRecord {
		// The trim record precedes the tombstones, so that a reader that misses segments finds out why.
		v := trimValue{V: recordVersion, PlanN: t.planN, LandN: t.landN, Dst: logStart, Behind: &t.trimmedSrcEnd}
		entries = append(entries, s.laneEntry(l, openingKey(l, kindTrim, w.id), statelog.Marshal(v)))
	}
	for _, key := range t.keys {
		entries = append(entries, s.laneEntry(l, key, nil))
	}
	if len(entries) == 0 {
		return 0, nil
	}
	return len(t.keys), s.put(ctx, entries...)
}

// trimSet lists the keys to delete from the state topic, and the content of the trim record.
type trimSet struct {
	keys            []string
	needsTrimRecord bool  // keys include past openings or segments of the current opening
	planN, landN    int64 // indexes of the current opening's first remaining entries
	trimmedSrcEnd   int64 // see trimValue.Behind
}

// trimmable finds the records that only concern target offsets below logStart. A segment can be deleted when its successor
// starts at or below logStart. The last segment always stays, because it gives the next record's offset. The result is empty
// unless id is the newest opening and all earlier ones are fully joined.
func (v *View) trimmable(l model.Lane, id openingID, logStart int64) (t trimSet) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	s := v.lanes[l]
	if s == nil || len(s.queue) != 1 || s.queue[0].id() != id {
		return t
	}
	t.addOpenings(l, s, logStart)
	for key, seal := range v.seals[l] {
		if seal.Confirmed && seal.Marker < logStart && seal.Term.N < s.queue[0].Term.N {
			t.keys = append(t.keys, sealKey(seal, key.nonce))
		}
	}
	retained := s.offsetMap.Clone()
	retained.DropBefore(logStart)
	t.trimmedSrcEnd, _ = retained.Start()
	o := s.queue[0]
	t.planN = t.addSegments(l, kindPlan, id, o.plan.segmentStarts, func(f segmentStart) bool {
		at := s.offsetMap.Translate(f.Off)
		return at.Kind != Ahead && at.Offset <= logStart && f.Count < s.joinedCount
	})
	t.landN = t.addSegments(l, kindLand, id, o.land.segmentStarts, func(f segmentStart) bool { return f.Off <= logStart && f.Count < s.joinedCount })
	return t
}

// addOpenings adds the past openings that end at or below logStart, oldest first, and the void openings up to the same number.
// A void opening that outlived the valid one would be read as valid.
//
// The void openings come first, because compaction may have processed only some of the tombstones.
func (t *trimSet) addOpenings(l model.Lane, s *lane, logStart int64) {
	n := 0
	for n < len(s.past) && s.past[n].dstEnd <= logStart {
		n++
	}
	for _, id := range s.void {
		if n > 0 && id.n <= s.past[n-1].n {
			t.keys = append(t.keys, openingKey(l, kindOpening, id))
		}
	}
	t.needsTrimRecord = n > 0
	for _, p := range s.past[:n] {
		for _, kind := range []string{kindOpening, kindCursor, kindEpochs, kindTrim} {
			t.keys = append(t.keys, openingKey(l, kind, p.openingID))
		}
		for seg := 0; seg <= p.lastPlanSeg; seg++ {
			t.keys = append(t.keys, segmentKey(l, kindPlan, p.openingID, seg))
		}
		for seg := 0; seg <= p.lastLandSeg; seg++ {
			t.keys = append(t.keys, segmentKey(l, kindLand, p.openingID, seg))
		}
	}
}

// addSegments adds the leading segments whose successor satisfies below, and returns the index of the first remaining entry.
func (t *trimSet) addSegments(l model.Lane, kind string, id openingID, starts []segmentStart, below func(segmentStart) bool) int64 {
	keep := 0
	for i := 1; i < len(starts) && below(starts[i]); i++ {
		keep = i
	}
	for _, f := range starts[:keep] {
		t.keys = append(t.keys, segmentKey(l, kind, id, f.seg))
		t.needsTrimRecord = true
	}
	if len(starts) == 0 {
		return 0
	}
	return starts[keep].index
}

// forgetSegment records that a segment is no longer stored.
func (l *jumpList) forgetSegment(seg int) {
	l.segmentStarts = slices.DeleteFunc(l.segmentStarts, func(f segmentStart) bool { return f.seg == seg })
}

// sealKey is seal/TOPIC/PARTITION/TERM/NONCE.
func sealKey(s Seal, nonce string) string {
	return statelog.Key(kindSeal, s.Lane.Topic, itoa(int64(s.Lane.Partition)), strconv.FormatUint(s.Term.N, 10), nonce)
}
