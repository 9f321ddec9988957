package diagnosis

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"lockstep/internal/base/finding"
	"lockstep/internal/base/phrase"
	"lockstep/internal/model"
)

// Archive returns what is wrong with an archive, the worst first.
func Archive(a model.ArchiveStatus, now time.Time) []model.Cause {
	causes := ArchiveSelection(a)
	if c, ok := archiveCommits(a, now); ok {
		return slices.Insert(causes, 0, c)
	}
	return causes
}

// ArchiveSelection returns the causes for topics that an archive leaves without a backup.
func ArchiveSelection(a model.ArchiveStatus) (causes []model.Cause) {
	list := func(topics []string) string { return phrase.ListUpTo(10, topics) }
	switch {
	case len(a.Unselected) > 0:
		c := model.Cause{Summary: "the archive no longer selects " + phrase.GroupedCount(len(a.Unselected), "topic") + " that the source still has",
			Detail: list(a.Unselected), Cost: "their new records have no backup",
			Next: []model.NextStep{{Text: "correct the archive's topics.include, or name them in its topics.exclude; then reload"}}}
		if a.KeepForSeconds > 0 {
			c.Cost += ", and the archived ones expire after keep_for"
		}
		causes = append(causes, ofKind(finding.ArchiveUnselected, c))
	case a.State == model.ArchiveNoTopics:
		causes = append(causes, ofKind(finding.ArchiveUnselected, model.Cause{Summary: "the archive selects no topic", Cost: "no record has a backup in it",
			Next: model.CmdValidate.With().In("check the archive's topics.include, and its ACLs on the source", "").Steps()}))
	}
	if o := a.OtherWriter; o != nil {
		c := model.Cause{Summary: cmp.Or(o.Process, "another process") + " writes the archive with other topics", Cost: "whichever of the two writes drops the other's topics",
			Next: []model.NextStep{{Text: "give both the same topics, or each its own url"}}}
		if len(o.Lacks) > 0 {
			c.Detail = "it does not archive " + list(o.Lacks)
		}
		if len(o.Adds) > 0 {
			c.Detail = phrase.Clauses(c.Detail, "this node does not select "+list(o.Adds))
		}
		causes = append(causes, ofKind(finding.ArchiveOtherWriter, c))
	}
	return causes
}

// archiveCommits returns what is wrong with an archive's commits, or false if nothing is. Its limit for the age of the newest
// complete one is that of the alert LockstepArchiveStale.
func archiveCommits(a model.ArchiveStatus, now time.Time) (model.Cause, bool) {
	c := model.Cause{Since: a.CompleteAt, Cost: "a restore may lack what was written since then",
		Next: model.CmdValidate.With().In("Lockstep keeps trying; check the store, the key and the source", "").Steps()}
	if a.Error == model.ErrInvalidConfig.Error() {
		c.Next = model.CmdValidate.With().In("fix the errors that ", " lists").Steps()
	}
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
