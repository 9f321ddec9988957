package standby

import (
	"time"

	"lockstep/api"
	"lockstep/failover"
	"lockstep/internal/model"
)

// Loss converts a failover's count of uncopied records to its API type. Records is nil unless the count is known.
func Loss(run string, a failover.Aftermath) api.Loss {
	loss := api.Loss{Run: run, Offsets: a.Records, Detail: a.Text(), At: time.Now().UTC(), MirrorUnreadable: len(a.Unreadable) > 0}
	if a.Known {
		loss.Records = &a.Records
		loss.AtMost = a.Tally.Count != model.CountExact
	}
	if span, known := a.Tally.Span(); known {
		loss.SpanSeconds = new(span.Seconds())
	}
	return loss
}
