package e2e

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/test/kafkatest"
)

// badNode is the broker that the tests of stale brokers take away. Nodes 1 and 2 stay healthy.
const badNode int32 = 3

// staleCluster has three brokers in three racks, with proxies before their client and controller listeners.
func staleCluster(t *testing.T) *kafkatest.Cluster {
	t.Helper()
	o := threeNodes()
	o.Racks, o.Proxied, o.ControllerProxies = true, true, true
	o.Properties["auto.leader.rebalance.enable"] = "false"
	return kafkatest.Start(t, o)
}

// assignedTopic creates a topic with one partition for each list of replicas. The first of a list leads.
func assignedTopic(t *testing.T, c kafkatest.Target, name string, replicas ...[]int32) string {
	t.Helper()
	topic := kmsg.NewCreateTopicsRequestTopic()
	topic.Topic, topic.NumPartitions, topic.ReplicationFactor = name, -1, -1
	for p, on := range replicas {
		topic.ReplicaAssignment = append(topic.ReplicaAssignment, kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: int32(p), Replicas: on})
	}
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics = append(req.Topics, topic)
	resp, err := req.RequestWith(t.Context(), kafkatest.Broker(c, 1))
	if err == nil {
		err = kerr.ErrorForCode(resp.Topics[0].ErrorCode)
	}
	if err != nil {
		t.Fatalf("create topic %s: %v", name, err)
	}
	kafkatest.AwaitLeaders(t, c, name)
	return name
}

// healthyNodes is a cluster as a client sees it that never contacts badNode.
type healthyNodes struct {
	brokers []string
	client  *kgo.Client
}

func (h healthyNodes) Brokers() []string  { return h.brokers }
func (h healthyNodes) Admin() *kgo.Client { return h.client }

// awaitListed waits until the healthy brokers list each other, and badNode only if it is wanted.
func awaitListed(t *testing.T, c *kafkatest.Cluster, wanted bool) {
	t.Helper()
	brokers := 2
	if wanted {
		brokers = 3
	}
	kafkatest.Eventually(t, time.Minute, func() (bool, string) {
		for _, node := range []int32{1, 2} {
			resp, err := kmsg.NewPtrMetadataRequest().RequestWith(t.Context(), kafkatest.Broker(c, node))
			if err != nil {
				return false, err.Error()
			}
			if len(resp.Brokers) != brokers || wanted != slices.ContainsFunc(resp.Brokers, func(b kmsg.MetadataResponseBroker) bool { return b.NodeID == badNode }) {
				return false, fmt.Sprintf("node %d lists %+v", node, resp.Brokers)
			}
		}
		return true, ""
	})
}

// awaitWhole waits until badNode is back. Its own metadata may still show a cluster in sync while it is fenced.
func awaitWhole(t *testing.T, c *kafkatest.Cluster) {
	t.Helper()
	awaitListed(t, c, true)
	awaitInSync(t, c)
}

// awaitFenced waits until the healthy brokers no longer list badNode, which is when Kafka has moved its leaders.
func awaitFenced(t *testing.T, c *kafkatest.Cluster) (rest healthyNodes, moved time.Time) {
	t.Helper()
	awaitListed(t, c, false)
	rest.brokers = c.Brokers()[:2]
	var err error
	rest.client, err = kgo.NewClient(kgo.SeedBrokers(rest.brokers...), kgo.MetadataMinAge(100*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(rest.client.Close)
	return rest, time.Now()
}

// produceToAll writes ten records to each partition of a topic, and returns the topic's end offsets.
func produceToAll(t *testing.T, c kafkatest.Target, topic string) ends {
	t.Helper()
	for p := range partitions(t, c, topic) {
		kafkatest.Produce(t, c, topic, p, kafkatest.Records(10, uint64(p)))
	}
	return stableEnds(t, c, topic)
}

// resumesAfter waits until the lanes have reached offsets, and reports how long after the leaders moved that was.
func (s *service) resumesAfter(moved time.Time, want ends) {
	s.t.Helper()
	kafkatest.Eventually(s.t, 40*time.Second, func() (bool, string) { return s.hasReached(want) })
	s.t.Logf("copied %s after the leaders moved", time.Since(moved).Round(100*time.Millisecond))
	kafkatest.Measure(s.t, "leader_move_stall_seconds", time.Since(moved).Seconds())
}

// produceInternally writes ten records through the brokers' internal listeners, which have no proxies.
func produceInternally(t *testing.T, c *kafkatest.Cluster, topic string, partition int32) {
	t.Helper()
	cl, err := kgo.NewClient(append(c.Admin().Opts(), kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	put(t, cl, topic, partition, kafkatest.Records(10, 1))
}
