package cli

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/app/cli/clitest"
	"lockstep/internal/app/ui"
	"lockstep/internal/test/kafkatest"
)

// configureSink replaces the config of sink s3, and copies it.
func (g sharedGroup) configureSink(class, controlTopic string) {
	g.Helper()
	value := fmt.Appendf(nil, `{"properties":{"connector.class":%q,"topics":"orders","iceberg.control.topic":%q,"password":%q}}`, class, controlTopic, connectorPassword)
	kafkatest.Produce(g.T, g.src, "ours", 0, []*kgo.Record{{Key: []byte("connector-s3"), Value: value}})
	g.run(ui.ExitOK, "run --once")
}

// addControlTopic creates a topic whose mirror's offsets are lower by 5.
func (g sharedGroup) addControlTopic() {
	g.Helper()
	kafkatest.Topic(g.T, g.src, kafkatest.TopicOptions{Name: "control", Partitions: 1})
	kafkatest.Produce(g.T, g.src, "control", 0, kafkatest.Records(20, 1))
	if _, err := kadm.NewClient(g.src.Admin()).DeleteRecords(g.Context(), kadm.Offsets{"control": {0: {Topic: "control", At: 5}}}); err != nil {
		g.Fatal(err)
	}
	commitOne(g.T, g.src, "connect-s3-coord", "control", 12)
}

func (g sharedGroup) warnsOfSink(want bool, args string) {
	g.Helper()
	plan := g.run(ui.ExitOK, "failover plan -o json "+args)
	if got := strings.Contains(plan, "sink_offsets_outside"); got != want || strings.Contains(plan, connectorPassword) {
		g.Errorf("the plan of %s warns: %t, want %t and no password", args, got, want)
	}
}

func TestExternalSinks_IcebergThereAndBack(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		g := newConnectLink(t, "", "")
		g.addControlTopic()
		g.run(ui.ExitOK, "run --once") // stores only the sink's first group
		hasNoOffsets(t, g.dst, "connect-s3-coord")
		g.configureSink("IcebergSink", "control")
		awaitAt(t, g.dst, "connect-s3-coord", "control", 7)
		g.warnsOfSink(true, "dr --planned")
		g.warnsOfSink(true, "dr --planned --topics control")
		g.warnsOfSink(true, "dr --planned --topics orders")
		g.warnsOfSink(false, "dr --planned --topics ours")
		if out, _, _ := lockstep(t).Run("validate", "-c", g.file); !strings.Contains(out, "safe: yes") || strings.Contains(out, "outside Kafka") {
			t.Errorf("validate of a healthy link:\n%s", out)
		}
		g.run(ui.ExitOK, plannedRun)
		g.run(ui.ExitOK, "failback run dr --yes --quiet 10ms")
		g.run(ui.ExitOK, "run --once")
		g.warnsOfSink(true, "back --planned")
	})
}

func TestExternalSinks_UncopiedControlTopicUntilDeleted(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		g := newConnectLink(t, "", "exclude: [none]")
		g.configureSink("IcebergSink", "theirs")
		g.warnsOfSink(true, "dr --planned")
		kafkatest.Produce(t, g.src, "ours", 0, []*kgo.Record{{Key: []byte("connector-s3")}})
		g.run(ui.ExitOK, "run --once")
		g.warnsOfSink(false, "dr --planned")
	})
}

func TestExternalSinks_EqualOffsetsWarnOnlyWithoutTheSource(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		g := newConnectLink(t, "rename: 'a.{topic}'", "connect_sinks: true")
		g.configureSink("SnowflakeStreamingSink", "")
		g.warnsOfSink(false, "dr --planned")
		g.src.Close()
		g.warnsOfSink(true, "dr")
	})
}

//lockstep:race
func TestExternalSinks_PreservedOffsetsNeedNoTranslation(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		const translate = "translate the stored offsets"
		g := newConnectLink(t, "", "")
		g.file = clitest.TempFile(t, "lockstep.yaml", strings.ReplaceAll(clitest.ReadFile(t, g.file), "topics: {", "offsets: preserve, topics: {"))
		g.addControlTopic()
		for range 2 {
			kafkatest.Produce(t, g.src, "control", 0, kafkatest.Records(3, 1), kafkatest.ProduceOptions{Txn: kafkatest.Commit})
		}
		g.configureSink("IcebergSink", "theirs") // not copied
		g.run(ui.ExitOK, "failover plan dr --planned", translate)
		g.configureSink("IcebergSink", "control")
		g.warnsOfSink(false, "dr --planned")
		g.src.Close()
		if plan := g.run(ui.ExitOK, "failover plan dr", "need no translation, unless"); strings.Contains(plan, translate) {
			t.Error("the plan asks for a translation despite the reserve")
		}
		g.run(ui.ExitOK, "failover plan dr --reserve 0", translate)
	})
}

//lockstep:race
func TestExternalSinks_FailedSearchIsANote(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		g := newConnectLink(t, "", "")
		g.run(ui.ExitOK, "run --once")
		g.dst.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Topic: "ours", Err: kerr.TopicAuthorizationFailed, Count: -1})
		g.run(ui.ExitOK, "failover plan dr --planned -o json", "connect_unchecked")
	})
}
