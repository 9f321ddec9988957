package topicsync

import (
	"context"

	"lockstep/internal/model"
)

// stopRemovedPartitions stops the lanes of partitions that a topic no longer has. Kafka never removes partitions, so the topic
// was recreated. Its other lanes detect that from the topic id, or from their records.
func (s *Syncer) stopRemovedPartitions(ctx context.Context, pass *passState) {
	for _, w := range pass.wanted {
		if _, ok := w.Identity(); !ok {
			continue
		}
		parts, why := len(w.Src.Parts), model.ReasonSourceDeleted
		var known []model.Lane
		if s.dstShrunk(w) {
			parts = len(w.Dst.Parts)
			why = model.ReasonTargetLost
			known = s.knownLanes(w)
		}
		if lanes := s.countShrunk(w, parts, known); len(lanes) > 0 {
			s.o.Lanes.Gone(ctx, lanes, why)
		}
	}
}

// dstShrunk reports whether a mirror lacks a partition that was copied to. On a target without topic ids, that shows that the
// mirror was recreated. It is false for a mirror with an id.
func (s *Syncer) dstShrunk(w Wanted) bool {
	if !w.Dst.ID.IsZero() || len(w.Dst.Parts) >= len(w.Src.Parts) || s.o.Known == nil || s.mayRecreate(w) {
		return false
	}
	id, ok := s.o.Known(s.lane(w, int32(len(w.Dst.Parts))))
	return ok && id.DstTopic == w.Dst.Name
}

// countShrunk counts one more Metadata response in which a topic has lanes for partition numbers of parts or higher. It
// returns those lanes once, at missingThreshold. known are stored lanes to check besides the offered ones.
func (s *Syncer) countShrunk(w Wanted, parts int, known []model.Lane) (lanes []model.Lane) {
	s.withTopic(w.Src.Name, func(t *trackedTopic) {
		for p, was := range t.offered {
			stale := int(p) >= len(w.Src.Parts) && !was.Src.IsZero() && was.Src == w.Src.ID // the response is older than the partition
			if int(p) >= parts && !stale {
				lanes = append(lanes, s.lane(w, p))
			}
		}
		for _, id := range known {
			if _, offered := t.offered[id.Partition]; int(id.Partition) >= parts && !offered {
				lanes = append(lanes, id)
			}
		}
		t.shrunk++
		if len(lanes) == 0 {
			t.shrunk = 0
		}
		if t.shrunk != missingThreshold {
			lanes = nil
		}
		for _, id := range lanes {
			delete(t.offered, id.Partition)
		}
	})
	return lanes
}
