package cli

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/app/ui"
	"lockstep/internal/test/kafkatest"
)

func TestFailback_WaitsForAKilledMemberOnTheOldSource(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		g := newSharedGroup(t)
		g.run(ui.ExitOK, plannedRun)
		member := g.join(g.src, "one", kgo.InstanceID("killed"), kgo.SessionTimeout(6*time.Second), kgo.HeartbeatInterval(100*time.Millisecond))
		if said := g.run(ui.ExitOK, "failback plan dr -o json"); strings.Contains(said, "group_blocked") {
			t.Error("the plan warns of a group that has nothing to commit")
		}
		commitOne(t, g.dst, "app", "one", 50)
		g.run(ui.ExitOK, "failback plan dr -o json", "group_blocked", "1 group with members on a", "(app)")
		member.Close() // a static member does not leave its group
		g.run(ui.ExitOK, "failback run dr --yes --quiet 10ms")
		g.run(ui.ExitOK, "run --once")
		awaitAt(t, g.src, "app", "one", 50)
	})
}

func TestFailback_StopsWaitingForALiveMember(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	g := newSharedGroup(t)
	g.run(ui.ExitOK, plannedRun)
	commitOne(t, g.dst, "app", "one", 50)
	g.join(g.src, "one")
	g.run(ui.ExitPartial, "failback run dr --yes --quiet 10ms", "a is now the standby")
}
