package standby

import (
	"time"

	"lockstep/api"
	"lockstep/failover"
)

// Loss converts a failover's count of uncopied records to its API type. Records is nil unless the count is known.
func Loss(run string, a failover.Aftermath) api.Loss {
	loss := api.Loss{Run: run, Offsets: a.Records, Detail: a.Text(), At: time.Now().UTC(), MirrorUnreadable: len(a.Unreadable) > 0}
	if a.Known {
		loss.Records = &a.Records
	}
	return loss
}
