package cli

import (
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"lockstep/internal/app/ui"
	"lockstep/internal/test/kafkatest"
)

// Minutes can pass between the plan and the seals, at the prompt or waiting for a broker.
func TestFailover_CountsWhatWasWrittenSinceThePlan(t *testing.T) {
	t.Parallel()
	for want, sourceFails := range map[string]bool{"it lacks 7 records": false, "what it lacks is not known yet": true} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			g := newSharedGroup(t)
			write := atText{"seal: ", sync.OnceFunc(func() {
				kafkatest.Produce(t, g.src, "one", 0, kafkatest.Records(7, 2))
				if sourceFails {
					g.src.Close()
				}
			})}
			mustContain(t, lockstep(t).WithStderr(write).Want(ui.ExitOK, "failover", "run", "dr", "--yes", "-c", g.file).Stdout, want)
		})
	}
}

// No node runs after the restore, so the last stored report of the lane is that it has stopped.
//
//lockstep:race
func TestFailover_PlanAfterARestore(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		g := newSharedGroup(t)
		if _, err := kadm.NewClient(g.src.Admin()).DeleteTopics(t.Context(), "one", "two"); err != nil {
			t.Fatal(err)
		}
		kafkatest.Topic(t, g.src, kafkatest.TopicOptions{Name: "one", Partitions: 1})
		g.run(ui.ExitPartial, "run --once", "recreated")
		g.run(ui.ExitOK, "failback run dr --yes --topics one,two")
		if plan := g.run(ui.ExitOK, "failover plan dr", "safe: yes", "3 topics complete"); strings.Contains(plan, "deleted") {
			t.Error("the plan calls a restored topic deleted")
		}
	})
}
