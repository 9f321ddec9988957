package diagnosis

import (
	"lockstep/api"
	"lockstep/internal/base/finding"
	"lockstep/internal/base/phrase"
	"lockstep/internal/model"
)

// losses adds a cause for each failover that has lost records, or may have.
func (d *diagnosis) losses() {
	l := &d.Link
	for _, loss := range l.Losses {
		switch {
		case loss.Records == nil:
			c := d.add(finding.LossUnknown, model.Cause{Summary: "what failover " + loss.Run + " lost " + NotKnownYet(loss.Offsets), Detail: loss.Detail})
			if loss.Offsets > 0 || loss.MirrorUnreadable {
				c.Severity = model.SeverityWarning
			}
		case *loss.Records > 0:
			c := d.add(finding.RecordsLost, model.Cause{Summary: "failover " + loss.Run + " lost " + lostText(loss),
				Cost: "they are not on " + l.Target + "; a failback exports them while " + l.Source + " has them"})
			if l.State == api.LinkStateFailedOver && d.Run == nil { // a wave cannot fail back alone
				c.Next = model.CmdFailbackPlan.With(l.Name).In(d.tailChoices()+"; the plan names the export file", "").Steps()
			}
		}
	}
}

func (d *diagnosis) tailChoices() string {
	if d.Tail.NeedsRebuild() {
		return "applications compute lost transactions again, so only --tail rebuild doubles none"
	}
	return "--tail keep leaves them there, --tail forward appends them to " + d.Link.Target
}

// lostText names a known loss.
func lostText(loss api.Loss) string {
	if loss.AtMost {
		return "up to " + phrase.GroupedCount(*loss.Records, "record")
	}
	return phrase.GroupedCount(*loss.Records, "record")
}

// NotKnownYet ends a sentence about a loss. Its lower bound is in offsets, since some may be markers.
func NotKnownYet(offsets int64) string {
	if offsets == 0 {
		return "is not known yet"
	}
	return "is not known yet: at least " + phrase.GroupedCount(offsets, "offset")
}
