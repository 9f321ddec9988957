package diagnosis

import (
	"strings"
	"time"

	"lockstep/internal/base/finding"
	"lockstep/internal/model"
)

// Archive returns what is wrong with an archive, or false if nothing is. Its limit for the age of the newest complete commit
// is that of the alert LockstepArchiveStale.
func Archive(a model.ArchiveStatus, now time.Time) (model.Cause, bool) {
	c := model.Cause{Since: a.CompleteAt, Cost: "a restore may lack what was written since then",
		Next: model.CmdValidate.With().In("Lockstep keeps trying; check the store, the key and the source", "").Steps()}
	stale := !a.CompleteAt.IsZero() && now.Sub(a.CompleteAt).Abs().Seconds() > 2*a.EverySeconds+60
	if a.CompleteAt.IsZero() {
		c.Cost = "no complete commit is known"
	}
	var kind finding.Kind
	switch {
	case a.Error != "":
		kind = finding.ArchiveFailing
		c.Summary = "the archive is not being written"
		c.Detail = a.Error
	case len(a.Problems) > 0 || a.Behind > 0:
		kind, c.Summary, c.Detail = finding.ArchiveIncomplete, "the archive's newest commit is not complete", strings.Join(a.Problems, "; ")
		c.Next[0].Text = "wait if it is a backlog, or raise open_transactions if long transactions are normal; otherwise check the source and its ACLs"
	case stale:
		kind, c.Summary = finding.ArchiveStale, "the archive has no recent complete commit"
		if a.CompleteAt.After(now) {
			c.Detail = "its newest commit is dated in the future: check the writer's clock"
		}
	case a.Transactions != nil && (a.Transactions.Stale || a.Transactions.At.IsZero()):
		kind = finding.ArchiveCutStale
		c.Summary = "the archive has no recent cut of whole transactions"
		c.Detail = a.Transactions.HeldBy
		c.Since = a.Transactions.At
		c.Cost = "a restore of the newest records may have partial transactions"
		c.Next[0].Text = "wait if a transaction is open; otherwise check the source and its ACLs"
		if len(a.Transactions.Next) > 0 {
			c.Next = a.Transactions.Next
		}
	}
	if stale {
		kind.Level = finding.ArchiveStale.Level
	}
	return ofKind(kind, c), kind.Name != ""
}
