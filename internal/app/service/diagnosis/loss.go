package diagnosis

import (
	"lockstep/api"
	"lockstep/internal/base/phrase"
	"lockstep/internal/model"
)

// losses adds a cause for each failover that has lost records, or may have.
func (d *diagnosis) losses() {
	l := &d.Link
	for _, loss := range l.Losses {
		c := model.Cause{Kind: "records_lost", Severity: model.SeverityWarning, Summary: "failover " + loss.Run + " lost " + phrase.GroupedCount(loss.Records, "record"),
			Cost: "they are only on " + l.Source + "; a failback exports them", Runbook: "failover#afterwards"}
		switch {
		case !loss.Known:
			c = model.Cause{Kind: "loss_unknown", Severity: model.SeverityInfo, Summary: "what failover " + loss.Run + " lost is not known yet", Detail: loss.Detail, Runbook: c.Runbook}
			if loss.Records > 0 {
				c.Summary += ": at least " + phrase.GroupedCount(loss.Records, "offset")
			}
		case loss.Records == 0:
			continue
		case l.State == api.LinkStateFailedOver && d.Run == nil: // a wave cannot fail back alone
			c.Next = []model.NextStep{{Text: "choose --tail keep to leave them there, --tail forward to append them to " + l.Target +
				", or --tail rebuild to empty the old topics and copy them again", Command: "lockstep failback plan " + l.Name}}
		}
		d.add(c)
	}
}
