package cli

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/app/service/servicetest"
	"lockstep/internal/app/ui"
	"lockstep/internal/test/kafkatest"
)

const connectorPassword = "hunter2-of-a-connector"

func compactedTopic(t *testing.T, c kafkatest.Target, name string, partitions int32) {
	t.Helper()
	kafkatest.Topic(t, c, kafkatest.TopicOptions{Name: name, Partitions: partitions, Configs: map[string]string{"cleanup.policy": "compact"}})
}

// addSink stores a sink connector in a config topic, and commits offset 10 of orders for it.
func addSink(t *testing.T, c kafkatest.Target, configTopic, name string) {
	t.Helper()
	value := `{"properties":{"connector.class":"Sink","topics":"orders","password":"` + connectorPassword + `"}}`
	kafkatest.Produce(t, c, configTopic, 0, []*kgo.Record{{Key: []byte("connector-" + name), Value: []byte(value)}})
	commitOne(t, c, "connect-"+name, "orders", 10)
}

// connectPair returns clusters whose source has sink s3 in config topic ours, and sink other in config topic theirs.
func connectPair(t *testing.T) (src, dst *kafkatest.Fake) {
	t.Helper()
	src, dst = kafkatest.FakePair(t, kfake.NumBrokers(1))
	kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: "orders", Partitions: 1})
	kafkatest.Produce(t, src, "orders", 0, kafkatest.Records(100, 1))
	for topic, sink := range map[string]string{"ours": "s3", "theirs": "other"} {
		compactedTopic(t, src, topic, 1)
		addSink(t, src, topic, sink)
	}
	return src, dst
}

// newConnectLink returns a link of a connectPair that copies everything but theirs, with more keys for topics and groups.
func newConnectLink(t *testing.T, topics, groups string) sharedGroup {
	t.Helper()
	src, dst := connectPair(t)
	links := fmt.Sprintf(`  - {name: dr, source: a, target: b, topics: {include: ['.*'], exclude: [theirs], %s}, groups: {%s}}
  - {name: back, source: b, target: a, reverse_of: dr, topics: {include: ['.*'], exclude: [theirs]}}
`, topics, groups)
	return sharedGroup{t, src, dst, servicetest.Configure(t, src, dst, links).File}
}

func hasNoOffsets(t *testing.T, c kafkatest.Target, group string) {
	t.Helper()
	groups, err := kadm.NewClient(c.Admin()).ListGroups(t.Context())
	if _, listed := groups[group]; listed || err != nil {
		t.Errorf("group %s exists: %t; %v", group, listed, err)
	}
}

func TestConnectSinks_SyncedWithTheirConfigTopic(t *testing.T) {
	t.Parallel()
	g := newConnectLink(t, "rename: 'a.{topic}'", "connect_sinks: true")
	said := g.run(ui.ExitOK, "run --once")
	awaitAt(t, g.dst, "connect-s3", "a.orders", 10)
	g.src.Close()
	said += g.run(ui.ExitOK, "groups list --link dr", "connect-s3", "synced")
	said += g.run(ui.ExitOK, "failover plan dr -o json", "group connect-other not synced", "copy its Connect cluster's topics")
	said += g.run(ui.ExitOK, "failover run dr --yes")
	hasNoOffsets(t, g.dst, "connect-other")
	if strings.Contains(said, connectorPassword) {
		t.Error("a connector's password was printed")
	}
}

func TestConnectSinks_ExplicitExcludeHolds(t *testing.T) {
	t.Parallel()
	g := newConnectLink(t, "", "exclude: ['console-consumer-.*', 'connect-.*', '__.*']")
	g.run(ui.ExitOK, "run --once")
	g.run(ui.ExitOK, "failover plan dr -o json", "groups.connect_sinks: true")
	g.run(ui.ExitOK, plannedRun)
	hasNoOffsets(t, g.dst, "connect-s3")
}

func TestConnectSinks_PlannedFailoverAndFailback(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		g := newConnectLink(t, "", "")
		if _, err := kadm.NewClient(g.src.Admin()).DeleteGroup(t.Context(), "connect-s3"); err != nil {
			t.Fatal(err)
		}
		g.run(ui.ExitOK, "run --once")
		commitOne(t, g.src, "connect-s3", "orders", 20) // no node has seen the group
		g.run(ui.ExitOK, plannedRun)
		awaitAt(t, g.dst, "connect-s3", "orders", 20)

		commitOne(t, g.dst, "connect-s3", "orders", 50)
		addSink(t, g.dst, "ours", "later")
		g.run(ui.ExitOK, "failback run dr --yes --quiet 10ms --export "+filepath.Join(t.TempDir(), "tail"))
		g.run(ui.ExitOK, "run --once")
		awaitAt(t, g.src, "connect-s3", "orders", 50)
		awaitAt(t, g.src, "connect-later", "orders", 10)
	})
}

func TestConnectSinks_ServiceFindsNewOnes(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		const link = "  - {name: dr, source: a, target: b, topics: {include: [orders, %s]}, groups: {interval: 500ms}}\n"
		src, dst := connectPair(t)
		node := servicetest.StartBetween(t, src, dst, fmt.Sprintf(link, "ours"))
		awaitAt(t, dst, "connect-s3", "orders", 10)
		addSink(t, src, "ours", "later")
		awaitAt(t, dst, "connect-later", "orders", 10)
		hasNoOffsets(t, dst, "connect-other")
		node.Reload(fmt.Sprintf(link, "ours, theirs"))
		awaitAt(t, dst, "connect-other", "orders", 10)
		if strings.Contains(node.Log(), connectorPassword) {
			t.Error("a connector's password was logged")
		}
	})
}
