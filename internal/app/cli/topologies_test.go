package cli

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"

	"lockstep/internal/test/kafkatest"
)

// serveTopology runs the links of a section of the manual. east and west have three orders each.
func serveTopology(t *testing.T, section string) (o *operator, east, west, central *kafkatest.Fake) {
	t.Helper()
	o = &operator{t: t, page: "topologies", dir: t.TempDir()}
	linkProgram(t, o.dir)
	text := fmt.Sprintf("api: {listen: %q}\nclusters:\n", kafkatest.Address(t))
	start := func(name string) *kafkatest.Fake {
		c := kafkatest.NewFake(t, kfake.NumBrokers(1), kfake.ClusterID(name))
		text += fmt.Sprintf("  %s: {brokers: %q}\n", name, c.Brokers())
		return c
	}
	east, west, central = start("east"), start("west"), start("central")
	for name, c := range map[string]*kafkatest.Fake{"east": east, "west": west} {
		kafkatest.Topic(t, c, kafkatest.TopicOptions{Name: "orders", Partitions: 1})
		o.writeOrders(c, name)
	}
	o.write("lockstep.yaml", text+fencedBlocks.FindStringSubmatch(pageText(t, "topologies#"+section))[2])
	o.serve("lockstep run")
	o.awaitMatch("lockstep lanes list", `(?s)orders/0 +copying.*orders/0 +copying`)
	return o, east, west, central
}

func TestOnCall_ActiveActiveCopiesBothWays(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	o, east, west, _ := serveTopology(t, "activeactive")
	holds(t, west, "east.orders", "east-0", "east-1", "east-2")
	holds(t, east, "west.orders", "west-0", "west-1", "west-2")
	commitOne(t, east, "billing", "orders", 1)
	commitOne(t, east, "billing", "west.orders", 2)
	awaitAt(t, west, "billing", "east.orders", 1)
	awaitAt(t, west, "billing", "orders", 2)

	// The group's last commits on east are not synced. It continues on west, less far in one topic and further in the other.
	o.stop()
	commitOne(t, east, "billing", "orders", 3)
	commitOne(t, west, "billing", "east.orders", 2)
	commitOne(t, west, "billing", "orders", 3)
	o.serve("lockstep run")
	o.await("lockstep groups list west-east", "_on_target")
	o.sh(o.quoted("lockstep groups accept billing --link west-east"))
	awaitAt(t, east, "billing", "orders", 2)
	awaitAt(t, east, "billing", "west.orders", 3)
	o.await("lockstep groups list west-east", "billing synced")
	o.await("lockstep groups list east-west", "billing synced")

	o.writeOrders(east, "later")
	commitOne(t, east, "billing", "orders", 5) // it has moved back
	awaitAt(t, west, "billing", "east.orders", 5)
}

func TestOnCall_ActiveActiveDiscardKeepsAConsumersOwnOffset(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	o, east, west, _ := serveTopology(t, "activeactive")
	holds(t, west, "east.orders", "east-0", "east-1", "east-2")
	holds(t, east, "west.orders", "west-0", "west-1", "west-2")
	commitOne(t, west, "billing", "orders", 1)
	commitOne(t, west, "billing", "east.orders", 2)
	awaitAt(t, east, "billing", "west.orders", 1)
	awaitAt(t, east, "billing", "orders", 2)
	o.await("lockstep groups list east-west", "billing synced")
	o.sh("lockstep failover run east-west --yes")
	o.sh("lockstep failover discard east-west --quiet 1s --yes")
	awaitAt(t, west, "billing", "east.orders", 2)
	o.await("lockstep status east-west", "safe to fail over: yes")

	// Once that offset is deleted, a failover commits the source's.
	if _, err := kadm.NewClient(west.Admin()).DeleteOffsets(t.Context(), "billing", kadm.TopicsSet{"east.orders": {0: {}}}); err != nil {
		t.Fatal(err)
	}
	o.await("lockstep groups show billing --link east-west", "no longer has the consumer's own")
	o.await("lockstep status east-west --verbose", "not on the target yet", "safe to fail over: yes")
	o.sh("lockstep failover run east-west --yes")
	awaitAt(t, west, "billing", "east.orders", 2)
}

func TestOnCall_AggregationCopiesBothSources(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	_, _, _, central := serveTopology(t, "aggregation")
	holds(t, central, "east.orders", "east-0", "east-1", "east-2")
	holds(t, central, "west.orders", "west-0", "west-1", "west-2")
}
