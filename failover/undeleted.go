package failover

import (
	"context"
	"fmt"
	"slices"

	"lockstep/internal/base/finding"
	"lockstep/internal/base/xslices"
	"lockstep/internal/logscan"
	"lockstep/internal/model"
	"lockstep/replicator"
	"lockstep/verify"
)

// A broker that crashes soon after DeleteRecords forgets its log start offset. A running lane deletes such records again, but a
// failover may come first.

// findUndeleted returns the lanes whose mirrors have records below the offset up to which a rebuild or a discard has emptied them.
func (s *Standby) findUndeleted(ctx context.Context, lanes []Lane) map[model.Lane]bool {
	suspects := slices.DeleteFunc(slices.Clone(lanes), func(l Lane) bool {
		return !l.Found || !l.Led || l.Err != nil || l.TargetStart >= l.State.Opening.Emptied() || replicator.Ended(l.State) ||
			l.Seen.Reason == model.ReasonTargetLost
	})
	holds := logscan.HoldRecords(ctx, s.Dst, xslices.Map(suspects, func(l Lane) logscan.Span {
		return logscan.Span{Part: l.Part, Start: l.TargetStart, End: l.State.Opening.Emptied()}
	}))
	found := make(map[model.Lane]bool)
	for i, l := range suspects {
		found[l.Lane] = holds[i]
	}
	return found
}

// checkUndeleted names such records, unless a verification has: an operator may have acknowledged them then.
func (v *verdict) checkUndeleted(l *Lane, known []verify.Mismatch) {
	below := l.State.Opening.Emptied()
	verified := slices.ContainsFunc(known, func(m verify.Mismatch) bool { return !m.Deleted(l.TargetStart) && m.Target.From < below })
	if !v.undeleted[l.Lane] || verified {
		return
	}
	remedy := "let Lockstep run: it deletes them, or its status says why it cannot"
	if v.Source != nil { // no lane opens without its source
		remedy = "delete them with kafka-delete-records.sh, which needs delete in the topic's cleanup.policy"
	}
	v.Add(finding.Draft{Kind: finding.Mismatch.For("undeleted"), Text: "with records on the target that a rebuild or a discard had deleted",
		Remedy: v.forceAdvice(remedy + "; or ")},
		l.subject().Saying(fmt.Sprintf("(below target offset %d)", below)))
}
