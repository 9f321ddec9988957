package service_test

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/api"
	"lockstep/internal/app/service/servicetest"
	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

// A node that has just been elected starts its links again, as one that has just started does.
func TestOrder_WaitsBrieflyForALinkThatStarts(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		order   model.Order
		delay   time.Duration // of the link's start
		refusal string
	}{
		"acknowledge":  {model.Order{Kind: model.OrderAcknowledge}, time.Second, ""},
		"sync":         {model.Order{Kind: model.OrderSync}, time.Second, ""},
		"a slow start": {model.Order{Kind: model.OrderAcknowledge}, 5 * time.Second, "the link has not started yet"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kafkatest.Simulate(t, func(t *testing.T) {
				src, dst := kafkatest.FakePair(t)
				kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: "orders"})
				starting := delayMirror(dst, "orders", c.delay)
				node := servicetest.StartBetween(t, src, dst, servicetest.LinkLine("dr", "orders"))
				<-starting
				_, err := node.Client.Order(t.Context(), "dr", c.order)
				if (err == nil) != (c.refusal == "") || err != nil && !strings.Contains(err.Error(), c.refusal) {
					t.Errorf("the order ended with %v, want %q", err, c.refusal)
				}
			})
		})
	}
}

// delayMirror delays the creation of a topic, and closes the channel when it is asked for.
func delayMirror(fake *kafkatest.Fake, topic string, delay time.Duration) <-chan struct{} {
	asked := make(chan struct{})
	tell := sync.OnceFunc(func() { close(asked) })
	fake.ControlKey(kmsg.CreateTopics.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		if r.(*kmsg.CreateTopicsRequest).Topics[0].Topic == topic {
			tell()
			fake.SleepControl(func() { <-time.After(delay) })
		}
		return nil, nil, false
	})
	return asked
}

func TestOrder_WaitsBrieflyForALeader(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := kafkatest.FakePair(t)
	kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: "orders"})
	link := servicetest.LinkLine("dr", "orders")
	nodes := servicetest.StartCluster(t, src, dst, link, 3)
	await(t, nodes[0], "/cluster", func(c api.Cluster) bool {
		return len(c.Members) == 3 && !slices.ContainsFunc(c.Members, func(m api.ClusterMember) bool { return m.State != api.MemberAlive })
	})
	for _, n := range nodes[1:] {
		n.Kill()
		n.Stop()
	}
	await(t, nodes[0], "/cluster", func(c api.Cluster) bool { return c.Leader == "" })
	order := api.ClusterOrder{Kind: api.ClusterUndrain, Member: "n0", DryRun: true}
	if _, err := nodes[0].Client.ClusterOrder(t.Context(), order); !strings.Contains(fmt.Sprint(err), "the cluster has no leader now") {
		t.Errorf("without a quorum, the order ended with %v", err)
	}

	nodes[1].Run(link)
	if _, err := nodes[0].Client.ClusterOrder(t.Context(), order); err != nil {
		t.Errorf("during the election, the order ended with %v", err)
	}
}
