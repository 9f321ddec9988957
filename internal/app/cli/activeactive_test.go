package cli

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"lockstep/internal/app/service/servicetest"
	"lockstep/internal/app/ui"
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
