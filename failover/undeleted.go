package failover

import (
	"context"
	"fmt"
	"slices"

	"lockstep/internal/base/finding"
	"lockstep/internal/base/parallel"
	"lockstep/internal/logscan"
	"lockstep/internal/model"
	"lockstep/replicator"
	"lockstep/verify"
)

// A broker that crashes soon after DeleteRecords forgets its log start offset. A running lane deletes such records again, but a
// failover may come first.

const (
	// markersSearched bounds the search for a record, since padding may be millions of markers.
	markersSearched = 1000
	searchesAtOnce  = 16
)

// findUndeleted returns the lanes whose mirrors have records below the offset up to which a rebuild or a discard has emptied them.
func (s *Standby) findUndeleted(ctx context.Context, lanes []Lane) map[model.Lane]bool {
	suspects := slices.DeleteFunc(slices.Clone(lanes), func(l Lane) bool {
		return !l.Found || !l.Led || l.Err != nil || l.TargetStart >= l.State.Opening.Emptied() || replicator.Ended(l.State) ||
			l.Seen.Reason == model.ReasonTargetLost
	})
	holds := make([]bool, len(suspects))
	parallel.For(len(suspects), searchesAtOnce, func(i int) { holds[i] = s.holdsUndeleted(ctx, suspects[i]) })
	found := make(map[model.Lane]bool)
	for i, l := range suspects {
		found[l.Lane] = holds[i]
	}
	return found
}

// holdsUndeleted reports false if the mirror cannot be read.
func (s *Standby) holdsUndeleted(ctx context.Context, l Lane) bool {
	log := logscan.Log{Cluster: s.Dst, Part: l.Part, Isolation: logscan.WithMarkers}
	for b, err := range log.Batches(ctx, l.TargetStart, min(l.State.Opening.Emptied(), l.TargetStart+markersSearched)) {
		if err != nil || !b.Control() {
			return err == nil
		}
	}
	return false
}

// checkUndeleted names such records, unless a verification has: an operator may have acknowledged them then.
func (v *verdict) checkUndeleted(l *Lane, known []verify.Mismatch) {
	below := l.State.Opening.Emptied()
	verified := slices.ContainsFunc(known, func(m verify.Mismatch) bool { return !m.Deleted(l.TargetStart) && m.Target.From < below })
	if !v.undeleted[l.Lane] || verified {
		return
	}
	v.add(draft{kind: finding.Mismatch, key: "undeleted", noun: "lane", text: "with records on the target that a rebuild or a discard had deleted",
		remedy: v.forceAdvice("start Lockstep, which deletes them, or use kafka-delete-records.sh; or ")},
		fmt.Sprintf("%s (below target offset %d)", l.name(), below))
}
