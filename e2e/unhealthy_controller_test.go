package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/api"
	"lockstep/internal/test/kafkatest"
)

// activeController returns the leader of the controller quorum. The broker forwards the request to it.
func activeController(ctx context.Context, broker *kgo.Broker) (int32, error) {
	req := kmsg.NewPtrDescribeQuorumRequest()
	req.Topics = []kmsg.DescribeQuorumRequestTopic{{Topic: "__cluster_metadata", Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{}}}}
	resp, err := req.RequestWith(ctx, broker)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return -1, err
	}
	quorum := resp.Topics[0].Partitions[0]
	return quorum.LeaderID, kerr.ErrorForCode(quorum.ErrorCode)
}

// A healthy broker holds every request that it forwards to a frozen controller for 30 seconds, and serves all others.
func TestUnhealthy_ActiveControllerFreezes(t *testing.T) {
	kafkatest.Long(t)
	src, _ := pair(t)
	dst := kafkatest.Start(t, threeNodes())
	prefix := kafkatest.TopicName(t)
	topic, group := kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: prefix + "-first", Partitions: 6}), groupName("billing")
	s := newService(t, conf{primary: src.Brokers(), backup: dst.Brokers(), links: []linkConf{
		{include: []string{beginning(prefix)}, more: []string{"replication_factor: 3", keeping(group)}},
	}}).start()
	s.repeats = 20
	s.reached(produceToAll(t, src, topic))
	stand(t, src, group, at(topic, 0, 5))
	s.awaitStands(dst, group, at(topic, 0, 5))
	s.awaitStatusVerdict("yes")
	awaitInSync(t, dst)
	var frozen int32
	for node := int32(1); node <= 3; node++ { // each broker now has a connection to it
		var err error
		if frozen, err = activeController(t.Context(), kafkatest.Broker(dst, node)); err != nil {
			t.Fatal(err)
		}
	}
	blamesNoHealthyBroker := func(name, text string) {
		t.Helper()
		for _, node := range withoutBroker([]int32{1, 2, 3}, frozen) {
			if strings.Contains(text, dst.Brokers()[node-1]+" does not respond") || strings.Contains(text, "below min ISR") {
				t.Fatalf("only broker %d is frozen, but %s says:\n%s", frozen, name, text)
			}
		}
	}

	before := len(s.now().log())
	dst.Freeze(t, frozen)
	defer dst.Thaw(t, frozen)
	late := kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: prefix + "-late"})
	copies := []ends{produceToAll(t, src, topic), produceToAll(t, src, late)}
	kafkatest.Eventually(t, 90*time.Second, func() (bool, string) {
		got := s.command("failover", "plan", s.link(), "-o", "json")
		var answer api.FailoverPlan
		if err := json.Unmarshal([]byte(got.stdout), &answer); err != nil {
			t.Fatalf("no plan: %s", got)
		}
		plan, status := judged{safe: answer.Plan.Safe, because: answer.Plan.Because}, s.statusVerdict()
		if plan.names("deadline exceeded") && !plan.names("active controller") {
			t.Errorf("the plan names a timeout without its cause:\n%s", plan)
		}
		blamesNoHealthyBroker("the plan", plan.String()+got.stderr)
		blamesNoHealthyBroker("status", status.String())
		return plan.safe == "yes" && status.safe == "yes", fmt.Sprintf("the plan: %s\nstatus: %s", plan, status)
	})
	for _, want := range copies {
		s.reached(want)
	}
	blamesNoHealthyBroker("the log", s.now().log()[before:])
	s.command("failover", "run", s.link(), "--planned", "--quiet", "1", "--yes").want(t, 0)
}
