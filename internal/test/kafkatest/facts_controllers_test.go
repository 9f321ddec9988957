package kafkatest

import (
	"fmt"
	"testing"
	"time"
)

// A broker without its controllers keeps naming itself as leader after the others have elected another one.
func TestFact_BrokerWithoutControllersServesOldMetadata(t *testing.T) {
	Long(t)
	t.Parallel()
	c := Start(t, Options{Nodes: 3, Racks: true, ControllerProxies: true})
	topic := Topic(t, c, TopicOptions{Replicas: 3})
	Produce(t, c, topic, 0, Records(3, 1))
	stale := c.Leader(t, topic, 0)
	leaderAt := func(node int32) int32 {
		ps, err := metadataOf(t.Context(), c, node, topic)
		if err != nil {
			return -1
		}
		return ps[0].leader
	}

	c.CutOffControllers(t, stale)
	var next int32
	Eventually(t, 30*time.Second, func() (bool, string) {
		next = leaderAt(stale%3 + 1)
		return next > 0 && next != stale, fmt.Sprint("the leader is ", next)
	})
	if got := leaderAt(stale); got != stale {
		t.Errorf("broker %d without controllers names %d as leader, want itself", stale, got)
	}

	c.ReconnectControllers(t, stale)
	Eventually(t, 30*time.Second, func() (bool, string) {
		got := leaderAt(stale)
		return got == next, fmt.Sprintf("broker %d names %d as leader, want %d", stale, got, next)
	})
}
