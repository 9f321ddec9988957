package offsetsync

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"lockstep/internal/model"
	"lockstep/internal/statelog"
)

// Plan stores plan entries. Once it returns nil, the batches after those jumps may be sent. The error joins that of the write
// with a [*LaneError] for each lane that is not open or whose entries contradict earlier ones; the other lanes are still
// written. After an error the caller may pass the same entries again, alone or followed by new ones.
func (s *Store) Plan(ctx context.Context, adds map[model.Lane]PlanAdd) error {
	held, err := s.acquire(ctx, slices.Collect(maps.Keys(adds)), planning)
	if err != nil {
		return err
	}
	defer s.release(held, planning)
	var entries []statelog.Entry
	var writers []*segmentWriter
	var errs []error
	for l, add := range adds {
		es, err := s.preparePlan(l, held[l], add)
		if err != nil {
			errs = append(errs, &LaneError{l, err})
			continue
		}
		entries = append(entries, es...)
		writers = append(writers, &held[l].plan)
	}
	errs = append(errs, s.write(ctx, entries, writers))
	return errors.Join(errs...)
}

// preparePlan adds to one lane's plan and returns the records to write. w is nil if the lane is not open; otherwise the caller
// holds its planning gate (a per-lane lock; see acquire).
func (s *Store) preparePlan(l model.Lane, w *laneWriter, add PlanAdd) ([]statelog.Entry, error) {
	if err := w.checkOpen(add.Opening); err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := w.plan.add(jumpPoints(add.Jumps)); err != nil {
		return nil, fmt.Errorf("store source offsets of lane start %d: %w", add.Opening, err)
	}
	out := s.unsavedEntries(l, kindPlan, w, &w.plan)
	if len(add.Epochs) > 0 {
		out = append(out, s.laneEntry(l, openingKey(l, kindEpochs, w.id), statelog.Marshal(epochsValue{recordVersion, add.Epochs})))
	}
	return out, nil
}

func (w *laneWriter) checkOpen(n uint64) error {
	switch {
	case w == nil:
		return ErrNotOpen
	case w.id.n != n:
		return fmt.Errorf("%w: it is open under number %d, not %d", ErrNotOpen, w.id.n, n)
	}
	return nil
}

func (s *Store) unsavedEntries(l model.Lane, kind string, w *laneWriter, sw *segmentWriter) []statelog.Entry {
	var out []statelog.Entry
	for _, seg := range sw.unsaved() {
		out = append(out, s.laneEntry(l, segmentKey(l, kind, w.id, seg.n), seg.value))
	}
	return out
}

// write stores entries, then marks the segments of writers as durable, or after an error as in doubt: they may have been stored.
func (s *Store) write(ctx context.Context, entries []statelog.Entry, writers []*segmentWriter) error {
	if len(entries) == 0 {
		return nil
	}
	err := s.put(ctx, entries...)
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, sw := range writers {
		if err != nil {
			sw.markInDoubt()
		} else {
			sw.markDurable()
		}
	}
	return err
}

// Save stores the progress of lanes in one write: for each lane the new landings, then the cursor. Progress with a lower count
// than in an earlier call is skipped. Errors are as for Plan, and after one the caller may pass the same landings again.
func (s *Store) Save(ctx context.Context, progress []Progress) error {
	lanes := make([]model.Lane, len(progress))
	for i, p := range progress {
		lanes[i] = p.Lane
	}
	held, err := s.acquire(ctx, lanes, saving)
	if err != nil {
		return err
	}
	defer s.release(held, saving)
	var entries []statelog.Entry
	var writers []*segmentWriter
	var errs []error
	for _, p := range progress {
		es, err := s.prepareSave(held[p.Lane], p)
		if err != nil {
			errs = append(errs, &LaneError{p.Lane, err})
			continue
		}
		entries = append(entries, es...)
		writers = append(writers, &held[p.Lane].land)
	}
	errs = append(errs, s.write(ctx, entries, writers))
	return errors.Join(errs...)
}

// prepareSave adds to one lane's landing and returns the records to write. The caller holds the lane's saving gate.
func (s *Store) prepareSave(w *laneWriter, p Progress) ([]statelog.Entry, error) {
	if err := w.checkOpen(p.Opening); err != nil {
		return nil, err
	}
	if err := checkCursorRange("", p.Cursor); err != nil {
		return nil, fmt.Errorf("save: cursor %+v is invalid", p.Cursor)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if p.Cursor.Count < w.cursor.Count {
		return nil, nil
	}
	if err := w.land.add(landPoints(p.Landings)); err != nil {
		return nil, fmt.Errorf("store target offsets of lane start %d: %w", p.Opening, err)
	}
	w.cursor = p.Cursor
	c := cursorValue{V: recordVersion, Cursor: p.Cursor, PlanN: w.plan.durable, LandN: w.land.total, Clean: p.Clean && !w.continued, Epochs: p.Epochs,
		CaughtUp: millis(p.CaughtUp)}
	out := s.unsavedEntries(p.Lane, kindLand, w, &w.land)
	return append(out, s.laneEntry(p.Lane, openingKey(p.Lane, kindCursor, w.id), statelog.Marshal(c))), nil
}
