package cli

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"lockstep/internal/app/service/servicetest"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/pause"
	"lockstep/internal/test/kafkatest"
)

func TestSourceDown_WarnsOfAFailoverBetweenActiveClusters(t *testing.T) {
	t.Parallel()
	for rename, warns := range map[string]bool{"{topic}": false, "a.{topic}": true} {
		t.Run(rename, func(t *testing.T) {
			t.Parallel()
			kafkatest.Simulate(t, func(t *testing.T) {
				p := servicetest.Start(t, fmt.Sprintf("  - {name: dr, source: a, target: b, topics: {include: [orders], rename: '%s'}}\n", rename))
				kafkatest.Topic(t, p.Src, kafkatest.TopicOptions{Name: "orders"})
				kafkatest.Produce(t, p.Src, "orders", 0, kafkatest.Records(5, 1))
				p.Await("dr:orders/0 copying at 5")
				p.Src.Close()
				kafkatest.Eventually(t, 20*time.Second, func() (bool, string) {
					out := lockstep(t).For(p).Want(ui.ExitOK, "status").Text()
					return strings.Contains(out, "does not respond") && strings.Contains(out, "active/active") == warns, out
				})
			})
		})
	}
}

func TestSourceDown_SuggestsNoFailoverIfALinkCopiesBack(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		p := servicetest.Start(t, "  - {name: dr, source: a, target: b, topics: {include: [orders], rename: 'a.{topic}'}}\n"+
			"  - {name: west, source: b, target: a, topics: {include: [orders], rename: 'b.{topic}'}}\n")
		for _, c := range []*kafkatest.Fake{p.Src, p.Dst} {
			kafkatest.Topic(t, c, kafkatest.TopicOptions{Name: "orders"})
			kafkatest.Produce(t, c, "orders", 0, kafkatest.Records(5, 1))
		}
		p.Await("dr:orders/0 copying at 5", "west:orders/0 copying at 5")
		pause.For(t.Context(), 5*time.Second) // of the simulated clock, for a pass of group sync
		p.Src.Close()
		var out string
		kafkatest.Eventually(t, 20*time.Second, func() (bool, string) {
			out, _, _ = lockstep(t).For(p).Run("status")
			return strings.Contains(out, "the source, a, does not respond"), out
		})
		if strings.Contains(out, "failover") || !strings.Contains(out, "the clusters are active/active, so do not fail over") {
			t.Error(out)
		}
	})
}
