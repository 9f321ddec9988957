package offsetsync

import (
	"context"
	"fmt"
	"slices"
	"time"

	"lockstep/internal/model"
	"lockstep/internal/statelog"
)

// CurrentGaps returns the gaps that still apply to the mirror. Three kinds can be repaired. If tombstones expired before they
// were copied, the mirror may keep deleted keys, but only until it is rebuilt or has deleted the older records. Records that
// an adopted copy lacks, or that a failover left out, are missing only until a rebuild.
func (s LaneState) CurrentGaps() []model.Gap {
	return slices.DeleteFunc(slices.Clone(s.Gaps), func(g model.Gap) bool { return slices.Contains(s.repaired, g) })
}

// repairedGaps returns the gaps that CurrentGaps omits.
func (l *lane) repairedGaps() (gaps []model.Gap) {
	for i, g := range l.gaps {
		earlierRecordsGone := (g.Reason == model.GapTombstones || g.Reason == model.GapLeftOut) && l.gapOpenings[i] < l.oldestOpening
		adoptedCopyReplaced := g.Reason == model.GapMissing && !l.adopted()
		if earlierRecordsGone || adoptedCopyReplaced {
			gaps = append(gaps, g)
		}
	}
	return gaps
}

// CurrentGaps returns [LaneState.CurrentGaps] of all lanes, in the order of [View.Gaps].
func (v *View) CurrentGaps() []model.Gap {
	gaps := v.Gaps()
	v.mu.RLock()
	defer v.mu.RUnlock()
	return slices.DeleteFunc(gaps, func(g model.Gap) bool {
		l := v.lanes[g.Lane]
		return l != nil && (g.Reason == model.GapTombstones || g.Reason == model.GapMissing || g.Reason == model.GapLeftOut) && slices.Contains(l.repairedGaps(), g)
	})
}

// Backdate stores an earlier [LaneState.CaughtUp] for lanes that a failback has just reversed and that have copied nothing
// yet. They would otherwise count as caught up at the failback, although applications have been writing to their sources since
// the failover, and tombstones from that time may have expired.
func (s *Store) Backdate(ctx context.Context, caughtUp map[model.Lane]time.Time) error {
	var entries []statelog.Entry
	for l, at := range caughtUp {
		st, ok := s.view.Lane(l)
		if !ok || st.Cursor != st.Opening.Origin || !at.Before(st.CaughtUp) {
			continue
		}
		c := cursorValue{V: recordVersion, Cursor: st.Cursor, CaughtUp: millis(at)}
		entries = append(entries, s.laneEntry(l, openingKey(l, kindCursor, openingID{st.Opening.N, st.Opening.Nonce}), statelog.Marshal(c)))
	}
	if len(entries) == 0 {
		return nil
	}
	if err := s.put(ctx, entries...); err != nil {
		return fmt.Errorf("store since when lanes are behind: %w", err)
	}
	return nil
}

// millis returns t in Unix milliseconds, or 0 for the zero time.
func millis(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.UnixMilli()
}
