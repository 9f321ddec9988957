package failover

import (
	"context"
	"fmt"
	"slices"
	"time"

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
	// undeletedTimeout bounds the search for such records, which may be behind millions of markers.
	undeletedTimeout = 5 * time.Second
	searchesAtOnce   = 16
)

// findUndeleted returns the lanes whose mirrors have records below the offset up to which a rebuild or a discard has emptied them.
func (s *Standby) findUndeleted(ctx context.Context, lanes []Lane) map[model.Lane]bool {
	suspects := slices.DeleteFunc(slices.Clone(lanes), func(l Lane) bool {
		return !l.Found || !l.Led || l.Err != nil || l.TargetStart >= l.State.Opening.Emptied() || replicator.Ended(l.State) ||
			l.Seen.Reason == model.ReasonTargetLost
	})
	ctx, cancel := context.WithTimeout(ctx, undeletedTimeout)
	defer cancel()
	holds := make([]bool, len(suspects))
	parallel.For(len(suspects), searchesAtOnce, func(i int) { holds[i] = s.holdsUndeleted(ctx, suspects[i]) })
	found := make(map[model.Lane]bool)
	for i, l := range suspects {
		found[l.Lane] = holds[i]
	}
	return found
}

// holdsUndeleted reports false if the mirror cannot be read. Like a verification, it ignores a schema registry's NOOP records.
func (s *Standby) holdsUndeleted(ctx context.Context, l Lane) bool {
	log := logscan.Log{Cluster: s.Dst, Part: l.Part, Isolation: logscan.WithMarkers}
	var noops logscan.Noops
	for b, err := range log.Batches(ctx, l.TargetStart, l.State.Opening.Emptied()) {
		if err != nil || !b.Control() && !noops.Only(b.Header, b.Raw) {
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
	remedy := "start Lockstep, which deletes them or says why it cannot"
	if v.Source != nil { // no lane opens without its source
		remedy = "delete them with kafka-delete-records.sh, which needs delete in the topic's cleanup.policy"
	}
	v.add(draft{kind: finding.Mismatch, key: "undeleted", noun: "lane", text: "with records on the target that a rebuild or a discard had deleted",
		remedy: v.forceAdvice(remedy + "; or ")},
		fmt.Sprintf("%s (below target offset %d)", l.name(), below))
}
