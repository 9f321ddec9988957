package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

// sourceScene is a link from three brokers to one, for all topics with a prefix. Partition N of its first topic is led by node N+1.
type sourceScene struct {
	t             *testing.T
	src, dst      *kafkatest.Cluster
	prefix, topic string
	s             *service
}

// newSourceScene starts the link and waits until it copies. more continues the source's configuration.
func newSourceScene(t *testing.T, src, dst *kafkatest.Cluster, more string) *sourceScene {
	t.Helper()
	awaitWhole(t, src)
	x := &sourceScene{t: t, src: src, dst: dst, prefix: "stale-" + kafkatest.Nonce(8)}
	x.topic = assignedTopic(t, src, x.prefix+"-first", []int32{1, 2, 3}, []int32{2, 1, 3}, []int32{3, 1, 2})
	if leader := src.Leader(t, x.topic, 2); leader != badNode {
		t.Fatalf("node %d leads partition 2, want node %d", leader, badNode)
	}
	x.s = newService(t, conf{primary: src.Brokers(), backup: dst.Brokers(), primaryMore: more, links: []linkConf{{include: []string{beginning(x.prefix)}}}}).start()
	x.s.repeats = 20
	x.s.reached(produceToAll(t, src, x.topic))
	return x
}

// One source broker is away, stale or not the one that its address promises. The scenarios share the cluster.
func TestUnhealthy_SourceBroker(t *testing.T) {
	kafkatest.Long(t)
	_, dst := pair(t)
	src := staleCluster(t)
	const rack = ", rack: rack-3"
	for _, scenario := range []struct {
		name, more string
		run        func(*sourceScene)
	}{
		{"FollowerStopsReplicating", rack, followerStopsReplicating},
		{"FollowerSwallowsPackets", rack, followerSwallowsPackets},
		{"FormerLeaderResponds", "", formerLeaderResponds},
		{"LeaderSwallowsPackets", "", leaderSwallowsPackets},
		{"AddressReachesAnotherBroker", "", addressReachesAnotherBroker},
		{"LeaderFreezes", "", leaderFreezes},
		{"FollowerStops", rack, followerStops},
	} {
		t.Run(scenario.name, func(t *testing.T) { scenario.run(newSourceScene(t, src, dst, scenario.more)) })
	}
}

// resumes checks that old lanes copy once badNode is fenced, and that a new topic's do.
func (x *sourceScene) resumes() healthyNodes {
	x.t.Helper()
	rest, moved := awaitFenced(x.t, x.src)
	x.s.resumesAfter(moved, produceToAll(x.t, rest, x.topic))
	created := time.Now()
	x.s.resumesAfter(created, produceToAll(x.t, rest, assignedTopic(x.t, rest, x.prefix+"-new", []int32{1, 2}, []int32{2, 1})))
	return rest
}

func followerStops(x *sourceScene) {
	x.src.Stop(x.t, badNode)
	defer x.src.Restart(x.t, badNode)
	x.resumes()
}

// Without its controllers, the follower does not learn of the next leader, and serves the records that it has.
func followerStopsReplicating(x *sourceScene) {
	x.src.CutOffControllers(x.t, badNode)
	defer x.src.ReconnectControllers(x.t, badNode)
	rest, _ := awaitFenced(x.t, x.src)
	admin := kadm.NewClient(rest.client)
	var order kadm.AlterPartitionAssignmentsReq
	order.Assign(x.topic, 0, []int32{2, 1, 3})
	kafkatest.Eventually(x.t, time.Minute, func() (bool, string) { // brokers may still forward to the controller that was cut off
		_, err := admin.AlterPartitionAssignments(x.t.Context(), order)
		return err == nil, fmt.Sprint(err)
	})
	kafkatest.Eventually(x.t, 30*time.Second, func() (bool, string) {
		_, err := admin.ElectLeaders(x.t.Context(), kadm.ElectPreferredReplica, kadm.TopicsSet{x.topic: {0: {}}})
		topics, _ := admin.ListTopics(x.t.Context(), x.topic)
		return topics[x.topic].Partitions[0].Leader == 2, fmt.Sprintf("node 2 does not lead partition 0: %v", err)
	})
	x.resumes()
}

// The follower stays in the ISR, so the leaders keep naming it.
func followerSwallowsPackets(x *sourceScene) {
	x.src.Proxy(badNode).Drop(true)
	defer x.src.Proxy(badNode).Drop(false)
	began := time.Now()
	for p := range int32(2) {
		produceInternally(x.t, x.src, x.topic, p)
	}
	x.s.resumesAfter(began, ends{x.topic: {20, 20}})
}

// A command that starts now has never seen the newer leader epoch, and may ask the former leader first.
func formerLeaderResponds(x *sourceScene) {
	x.src.CutOffControllers(x.t, badNode)
	defer x.src.ReconnectControllers(x.t, badNode)
	rest := x.resumes()
	x.s.stop()
	kafkatest.Produce(x.t, rest, x.topic, 2, kafkatest.Records(7, 1))
	c := x.s.conf
	c.primary = x.src.Brokers()[badNode-1:]
	file := c.write(x.t)
	for range 5 { // the client library chooses brokers at random
		var answer struct{ Plan model.FailoverPlan }
		decode(x.t, lockstep(x.t, "failover", "plan", x.s.link(), "-o", "json", "-c", file), &answer)
		missing := "unknown"
		for _, risk := range answer.Plan.RPO {
			if risk.Topic == x.topic {
				missing = offset(risk.Records)
			}
		}
		if missing != "7" {
			x.t.Errorf("the plan counts %s missing records; the new leader has 7", missing)
		}
	}
}

// Only Lockstep's network to the broker is dead, so Kafka moves no leader.
func leaderSwallowsPackets(x *sourceScene) {
	proxy := x.src.Proxy(badNode)
	proxy.Drop(true)
	defer proxy.Drop(false)
	created := time.Now()
	topic := assignedTopic(x.t, x.src, x.prefix+"-new", []int32{1, 2, 3}, []int32{2, 1, 3}, []int32{3, 1, 2})
	for p := range int32(2) {
		produceInternally(x.t, x.src, topic, p)
	}
	x.s.resumesAfter(created, ends{topic: {10, 10}})
	named := fmt.Sprintf("broker %d at %s", badNode, proxy.Addr())
	for _, topic := range []string{x.topic, topic} {
		l := x.s.awaitLane(topic, 2, time.Minute, func(l laneDetail) bool { return l.State == "retrying" })
		if !strings.Contains(l.Detail, named) || !strings.Contains(l.Remedy, "broker") {
			x.t.Errorf("lane %s/2 does not name %s: %s; remedy: %s", topic, named, l.Detail, l.Remedy)
		}
	}
	if log := x.s.now().log(); strings.Contains(log, "no known leader") || strings.Contains(log, "has no leader") {
		x.t.Error("the log says that a partition has no leader")
	}
}

func leaderFreezes(x *sourceScene) {
	x.src.Freeze(x.t, badNode)
	defer x.src.Thaw(x.t, badNode)
	x.resumes()
}

// A load balancer sends the connections for a group's coordinator to another broker.
func addressReachesAnotherBroker(x *sourceScene) {
	t, group := x.t, groupName("hidden")
	x.s.stop()
	commitAt(t, x.src, group, x.topic, 0, 5)
	coordinator := kadm.NewClient(x.src.Admin()).FindGroupCoordinators(t.Context(), group)[group].NodeID
	proxy := x.src.Proxy(coordinator)
	defer proxy.Lead(proxy.Upstream())
	proxy.Lead(x.src.Proxy(coordinator%3 + 1).Addr())
	if r := x.s.command("validate"); r.code == 0 || !strings.Contains(r.stdout, proxy.Addr()) {
		t.Errorf("validate does not fail for address %s:\n%s", proxy.Addr(), r)
	}
	if j := x.s.verdict(); j.safe != "no" || !j.names(proxy.Addr(), "does not lead to") {
		t.Errorf("the plan does not name address %s:\n%s", proxy.Addr(), j)
	}
	x.s.start()
	kafkatest.Eventually(t, 30*time.Second, func() (bool, string) {
		j := x.s.statusVerdict()
		return j.safe == "no" && j.names(proxy.Addr(), "does not lead to"), j.String()
	})
}

// targetScene is a link from one broker to three, for all topics with a prefix.
type targetScene struct {
	t             *testing.T
	src, dst      *kafkatest.Cluster
	prefix, topic string
	s             *service
}

// One target broker, which leads partitions of the mirror and of the state topic, is stale or hangs. The scenarios share the cluster.
func TestUnhealthy_TargetBroker(t *testing.T) {
	kafkatest.Long(t)
	src, _ := pair(t)
	dst := staleCluster(t)
	for _, scenario := range []struct {
		name string
		run  func(*targetScene)
	}{
		{"LosesControllers", targetLosesControllers},
		{"FreezesWhileLanesRecover", targetFreezesWhileLanesRecover},
	} {
		t.Run(scenario.name, func(t *testing.T) {
			awaitWhole(t, dst)
			x := &targetScene{t: t, src: src, dst: dst, prefix: "stale-" + kafkatest.Nonce(8)}
			x.topic = kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: x.prefix + "-first", Partitions: 6})
			link := linkConf{include: []string{beginning(x.prefix)}, more: []string{"replication_factor: 3"}}
			x.s = newService(t, conf{primary: src.Brokers(), backup: dst.Brokers(), links: []linkConf{link}}).start()
			x.s.repeats = 20
			x.s.reached(produceToAll(t, src, x.topic))
			awaitInSync(t, dst)
			scenario.run(x)
		})
	}
}

func targetLosesControllers(x *targetScene) {
	t, group := x.t, groupName("stale")
	x.dst.CutOffControllers(t, badNode)
	defer x.dst.ReconnectControllers(t, badNode)
	rest, moved := awaitFenced(t, x.dst)
	x.s.resumesAfter(moved, produceToAll(t, x.src, x.topic))
	created := time.Now()
	late := kafkatest.Topic(t, x.src, kafkatest.TopicOptions{Name: x.prefix + "-late", Partitions: 16}) // they use many state partitions
	x.s.resumesAfter(created, produceToAll(t, x.src, late))
	commitAt(t, x.src, group, x.topic, 0, 15)
	kafkatest.Eventually(t, 40*time.Second, func() (bool, string) {
		got, err := kadm.NewClient(rest.client).FetchOffsets(t.Context(), group)
		o, _ := got.Lookup(x.topic, 0)
		return err == nil && o.At == 15, fmt.Sprintf("the group's offset on the target is %d: %v", o.At, err)
	})

	x.s.kill() // every lane has to be sealed and recovered
	want, started := produceToAll(t, x.src, x.topic), time.Now()
	x.s.start().resumesAfter(started, want)
	x.s.equal(x.src, rest, x.topic, late)
}

func targetFreezesWhileLanesRecover(x *targetScene) {
	x.s.kill()
	want := produceToAll(x.t, x.src, x.topic)
	x.dst.Freeze(x.t, badNode)
	defer x.dst.Thaw(x.t, badNode)
	x.s.launch()
	rest, moved := awaitFenced(x.t, x.dst)
	x.s.resumesAfter(moved, want)
	x.s.equal(x.src, rest, x.topic)
}
