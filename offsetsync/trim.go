package offsetsync

import (
	"context"
	"slices"
	"strconv"

	"lockstep/internal/model"
	"lockstep/internal/statelog"
)

// Trim removes from the state topic what only concerns target offsets below the lane's log start there, and makes the view
// forget it: old openings with all that belongs to them and their void rivals, old plan and landing segments of the
// present one, old seals. It returns how many records it removed. The lane has to be open here: nobody else may know how
// far the present opening's entries are needed.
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

// trim writes the tombstones. The lane's gates are held, and the view is brought up to the last write: a segment that
// took the place of others has the number of the first of them, and must not be taken for that.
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
		// In front of the tombstones: a reader that misses segments looks for the reason.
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

// trimSet is what may be removed from the state topic.
type trimSet struct {
	keys            []string
	needsTrimRecord bool  // segments of the present opening are among them, or openings before it: a reader has to be told
	planN, landN    int64 // the first of its entries that stay
	trimmedSrcEnd   int64 // see trimValue
}

// trimmable finds what only concerns target offsets below logStart. A segment may go when its successor begins at or
// below logStart; the last one always stays, since it says where the next record comes from and will stand.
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

// addOpenings finds the past openings to remove, from the oldest on, with all void ones of the same numbers: a rival that
// outlived the valid one would be taken for it.
//
// The void ones come first: compaction may so far have seen only some of the tombstones.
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

// addSegments finds the segments whose successor begins below the log start, and returns the index of the first entry
// that stays.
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

// forgetIf drops a segment from those that are stored.
func (l *jumpList) forgetIf(mine bool, seg int) {
	if !mine {
		return
	}
	l.segmentStarts = slices.DeleteFunc(l.segmentStarts, func(f segmentStart) bool { return f.seg == seg })
}

// sealKey is seal/TOPIC/PARTITION/TERM/NONCE.
func sealKey(s Seal, nonce string) string {
	return statelog.Key(kindSeal, s.Lane.Topic, itoa(int64(s.Lane.Partition)), strconv.FormatUint(s.Term.N, 10), nonce)
}
