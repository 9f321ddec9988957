package kafka

import (
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// overdueAfter is how long a write waits before the producer looks for another leader, and between two such lookups.
const overdueAfter = 2 * time.Second

// RefreshWhileOverdue makes a producer refresh its metadata every overdueAfter until stop is called. Otherwise it refreshes
// only after a produce request has timed out, and meanwhile reconnects to the frozen leader.
func RefreshWhileOverdue(cl *kgo.Client) (stop func()) {
	var stopped atomic.Bool
	var refresh func()
	refresh = func() {
		if !stopped.Load() {
			cl.ForceMetadataRefresh()
			time.AfterFunc(overdueAfter, refresh)
		}
	}
	first := time.AfterFunc(overdueAfter, refresh)
	return func() {
		stopped.Store(true)
		first.Stop()
	}
}
