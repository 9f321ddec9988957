package standby

import (
	"time"

	"lockstep/api"
	"lockstep/failover"
)

// Loss returns a run's aftermath as the API shows it.
func Loss(run string, a failover.Aftermath) api.Loss {
	loss := api.Loss{Run: run, Offsets: a.Records, Detail: a.Text(), At: time.Now().UTC(), MirrorUnreadable: len(a.Unreadable) > 0}
	if a.Known {
		loss.Records = &a.Records
	}
	return loss
}
