package cli

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/app/cli/clitest"
	"lockstep/internal/app/ui"
	"lockstep/internal/test/kafkatest"
)

const prefixed = "rename: 'a.{topic}'"

// edit replaces a text in the configuration.
func (g sharedGroup) edit(old, next string) {
	g.Helper()
	clitest.Edit(g.T, g.file, old, next)
}

// startOwnSink runs a sink s3 of the target's own Connect cluster.
func (g sharedGroup) startOwnSink() {
	g.Helper()
	kafkatest.Topic(g.T, g.dst, kafkatest.TopicOptions{Name: "local", Partitions: 1})
	g.join(g.dst, "local", kgo.ConsumerGroup("connect-s3"))
}

func TestConnectSinks_RenamedConfigTopicLeavesTheTargetsOwnSink(t *testing.T) {
	t.Parallel()
	for name, topics := range map[string]string{"prefix": prefixed, "pattern": "renames: [{match: '(o.*)', to: 'a.$1'}]"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kafkatest.Simulate(t, func(t *testing.T) {
				g := newConnectLink(t, topics, "")
				g.edit("reverse_of: dr, topics: {include: ['.*']", "reverse_of: dr, topics: {include: [orders, ours]")
				addSink(t, g.src, "ours", "s3x")
				g.run(ui.ExitOK, "run --once")
				hasNoOffsets(t, g.dst, "connect-s3")
				g.startOwnSink()
				g.run(ui.ExitOK, plannedRun)
				commitOne(t, g.dst, "connect-s3x", "a.orders", 70)
				g.run(ui.ExitOK, "failback run dr --yes --quiet 10ms")
				g.run(ui.ExitOK, "run --once")
				awaitAt(t, g.src, "connect-s3x", "orders", 10)
			})
		})
	}
}

// connect_sinks: true stores what the previous default did.
func TestConnectSinks_StoredOnesOfARenamedConfigTopic(t *testing.T) {
	t.Parallel()
	t.Run("blocked", func(t *testing.T) {
		t.Parallel()
		g := newConnectLink(t, prefixed, "connect_sinks: true")
		g.startOwnSink()
		lockstep(t).Run("run", "--once", "-c", g.file)
		g.run(ui.ExitRefused, "failover run dr --yes", "without a committed offset on the target", "groups.connect_sinks: false")
		g.src.Close()
		g.edit("connect_sinks: true", "")
		g.run(ui.ExitOK, "failover run dr --yes")
	})
	t.Run("synced", func(t *testing.T) {
		t.Parallel()
		g := newConnectLink(t, prefixed, "connect_sinks: true")
		g.run(ui.ExitOK, "run --once")
		g.edit("connect_sinks: true", "")
		g.run(ui.ExitOK, "run --once")
		g.run(ui.ExitOK, "failover plan dr", "group connect-s3 no longer synced", "groups.connect_sinks: true")
		if _, err := kadm.NewClient(g.dst.Admin()).DeleteGroup(t.Context(), "connect-s3"); err != nil {
			t.Fatal(err)
		}
		g.edit("groups: {}", "groups: {connect_sinks: false}")
		if said := g.run(ui.ExitOK, "failover run dr --yes"); strings.Contains(said, "no longer synced") {
			t.Error("connect_sinks: false does not end the warning")
		}
		hasNoOffsets(t, g.dst, "connect-s3")
	})
}
