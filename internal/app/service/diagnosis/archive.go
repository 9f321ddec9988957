package diagnosis

import (
	"strings"
	"time"

	"lockstep/internal/model"
)

// Archive returns what is wrong with an archive, or false if nothing is. Its limit for the age of the newest complete commit
// is that of the alert LockstepArchiveStale.
func Archive(a model.ArchiveStatus, now time.Time) (model.Cause, bool) {
	c := model.Cause{Severity: model.SeverityWarning, Since: a.CompleteAt, Runbook: "archive-stale",
		Cost: "a restore may lack what was written since then",
		Next: []model.NextStep{{Text: "Lockstep keeps trying; check the store, the key and the source", Command: "lockstep validate"}}}
	stale := !a.CompleteAt.IsZero() && now.Sub(a.CompleteAt).Abs().Seconds() > 2*a.EverySeconds+60
	if stale || a.Error != "" {
		c.Severity = model.SeverityCritical
	}
	if a.CompleteAt.IsZero() {
		c.Cost = "no complete commit is known"
	}
	switch {
	case a.Error != "":
		c.Kind, c.Summary, c.Detail = "archive_failing", "the archive is not being written", a.Error
	case len(a.Problems) > 0 || a.Behind > 0:
		c.Kind, c.Summary, c.Detail = "archive_incomplete", "the archive's newest commit is not complete", strings.Join(a.Problems, "; ")
		c.Next[0].Text = "wait if it is a backlog; otherwise check the source and its ACLs"
	case stale:
		c.Kind, c.Summary = "archive_stale", "the archive has no recent complete commit"
		if a.CompleteAt.After(now) {
			c.Detail = "its newest commit is dated in the future: check the writer's clock"
		}
	}
	return c, c.Kind != ""
}
