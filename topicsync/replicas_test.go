package topicsync

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/config"
	"lockstep/internal/kafka"
	"lockstep/internal/statelog"
	"lockstep/internal/test/kafkatest"
	"lockstep/topicsync/drift"
)

// withFencedBroker returns a cluster of brokers 0 and 1 that lists broker 2 as fenced.
func withFencedBroker(t *testing.T) *kafkatest.Fake {
	t.Helper()
	c := kafkatest.NewFake(t, kfake.NumBrokers(2), kfake.ClusterID("fake-target"))
	c.ControlKey(kmsg.DescribeCluster.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		resp := req.ResponseKind().(*kmsg.DescribeClusterResponse)
		resp.Brokers = []kmsg.DescribeClusterResponseBroker{{NodeID: 0}, {NodeID: 1}, {NodeID: 2, IsFenced: true}}
		return resp, nil, true
	})
	return c
}

// A target that cannot place all replicas now gets no topic with fewer, nor one with its default factor.
//
//lockstep:race
func TestSyncer_WaitsForBrokersThatAreDown(t *testing.T) {
	t.Parallel()
	src, dst := kafkatest.NewFake(t), withFencedBroker(t)
	kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: "orders", Replicas: 3})
	var others atomic.Int32
	picky(dst, func(_ *kmsg.CreateTopicsRequest, topic kmsg.CreateTopicsRequestTopic) (*kerr.Error, string) {
		if topic.ReplicationFactor != 3 {
			others.Add(1)
			return nil, ""
		}
		return kerr.InvalidReplicationFactor, "Replication factor: 3 larger than available brokers: 2."
	})
	s, _ := syncer(t, src, dst, nil)
	running(t, s)
	if st := await(t, s, "orders", TopicWaiting); !strings.Contains(st.Detail, "broker 2 is down") || others.Load() > 0 {
		t.Errorf("%d requests for another factor; %+v", others.Load(), st)
	}
	err := statelog.New(s.o.Dst, "dr", statelog.Options{}).Ensure(within(t))
	if err == nil || !kafka.Retriable(err) || !strings.Contains(err.Error(), "broker 2 is down") || others.Load() > 0 {
		t.Errorf("%d requests for another factor; the state topic: %v", others.Load(), err)
	}
}

//lockstep:race
func TestSizes_ReportsTooFewReplicas(t *testing.T) {
	t.Parallel()
	dst := withFencedBroker(t)
	kafkatest.Topic(t, dst, kafkatest.TopicOptions{Name: statelog.Topic("dr"), Replicas: 2})
	sizes := Sizes{Target: dial(t, "dst", dst, "")}
	topics := []drift.Topic{{Src: "weak", Replicas: 3, DstReplicas: 2}, {Src: "equal", Replicas: 2, DstReplicas: 2}, {Src: "capped", Replicas: 5, DstReplicas: 3}}
	const state = "lockstep.dr.state missing: 2 replicas instead of 3"
	for factor, want := range map[int][]string{
		0:  {"weak missing: 2 replicas instead of 3", "capped excluded: the target has only 3 brokers", state},
		2:  nil, // the broker that is down does not count against the operator's choice
		3:  {"weak missing: 2 replicas instead of 3", "equal missing: 2 replicas instead of 3", state},
		-1: {state},
	} {
		var got []string
		scope := drift.Scope{Link: config.Link{Name: "dr", ReplicationFactor: factor}, Topics: topics, Order: &drift.Order{Promote: true, DryRun: true}}
		for _, i := range sizes.Pass(within(t), scope).Items {
			got = append(got, fmt.Sprintf("%s%s %s: %s", i.Topic, i.Name, i.State, i.Why))
		}
		if !slices.Equal(got, want) {
			t.Errorf("replication_factor %d: %q, want %q", factor, got, want)
		}
	}
}

// One node that does not list fenced brokers, and accepts any factor in a validate-only request, as Redpanda does.
//
//lockstep:race
func TestSyncer_TargetValidatesAnyFactor(t *testing.T) {
	t.Parallel()
	src, dst := kafkatest.NewFake(t), kafkatest.NewFake(t, kfake.NumBrokers(1), kfake.ClusterID("fake-target"))
	kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: "orders", Replicas: 3})
	dst.ControlKey(kmsg.CreateTopics.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		dst.KeepControl()
		create, resp := req.(*kmsg.CreateTopicsRequest), req.ResponseKind().(*kmsg.CreateTopicsResponse)
		resp.Topics = []kmsg.CreateTopicsResponseTopic{{Topic: create.Topics[0].Topic}}
		return resp, nil, create.ValidateOnly
	})
	s, _ := syncer(t, src, kafkatest.NewRelay(t, dst, kmsg.DescribeCluster), nil)
	if err := statelog.New(s.o.Dst, "dr", statelog.Options{}).Ensure(within(t)); err != nil {
		t.Fatal(err)
	}
	running(t, s)
	await(t, s, "orders", TopicCopied)
}

// A KRaft target of which one broker is left, and two are still registered.
//
//lockstep:race
func TestScaledDownTarget_GetsNoTopicThatRejectsWrites(t *testing.T) {
	t.Parallel()
	src, dst := kafkatest.NewFake(t), kafkatest.NewFake(t, kfake.NumBrokers(1), kfake.ClusterID("fake-target"))
	dst.ControlKey(kmsg.DescribeCluster.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		dst.KeepControl()
		resp := req.ResponseKind().(*kmsg.DescribeClusterResponse)
		resp.Brokers = []kmsg.DescribeClusterResponseBroker{{NodeID: 0}, {NodeID: 1, IsFenced: true}, {NodeID: 2, IsFenced: true}}
		return resp, nil, true
	})
	picky(dst, func(_ *kmsg.CreateTopicsRequest, topic kmsg.CreateTopicsRequestTopic) (*kerr.Error, string) {
		if topic.ReplicationFactor != 1 {
			t.Errorf("%s is requested with %d replicas", topic.Topic, topic.ReplicationFactor)
		}
		return nil, ""
	})
	s, _ := syncer(t, src, dst, nil)
	ensure := func(name string, factor int) error {
		link := s.o.Link
		link.ReplicationFactor = factor
		return statelog.New(s.o.Dst, name, statelog.Options{}).EnsureFor(within(t), func(ctx context.Context) (statelog.Durability, error) {
			return Durability(ctx, link, s.o.Src)
		})
	}
	explains := func(text string) bool {
		return strings.Contains(text, "brokers 1, 2 are down") && strings.Contains(text, "unregister")
	}
	kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: "single", Replicas: 1})
	if err := ensure("single", 0); err != nil {
		t.Errorf("for mirrors of one replica: %v", err)
	}
	kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: "orders", Replicas: 3, Configs: map[string]string{"min.insync.replicas": "2"}})
	if err := ensure("configured", 1); err != nil {
		t.Errorf("with replication_factor 1: %v", err)
	}
	if err := ensure("durable", 0); !explains(fmt.Sprint(err)) {
		t.Errorf("for mirrors of three replicas: %v", err)
	}
	running(t, s)
	if st := await(t, s, "orders", TopicWaiting); !explains(st.Detail + st.Remedy) {
		t.Errorf("the mirror: %+v", st)
	}
}

// A service that shows one replica, and has no request to add any, as WarpStream.
//
//lockstep:race
func TestSizes_ReplicasThatCannotBeAdded(t *testing.T) {
	t.Parallel()
	dst := kafkatest.NewFake(t)
	kafkatest.Topic(t, dst, kafkatest.TopicOptions{Name: statelog.Topic("dr"), Replicas: 1})
	sizes := Sizes{Target: dial(t, "dst", kafkatest.NewRelay(t, dst, kmsg.AlterPartitionAssignments), "")}
	items := sizes.Pass(within(t), drift.Scope{Link: config.Link{Name: "dr"}, Topics: []drift.Topic{{Src: "orders", Replicas: 3, DstReplicas: 1}}}).Items
	if len(items) != 2 || items[0].State != drift.Excluded || items[1].State != drift.Excluded {
		t.Errorf("want a note on the mirror and on the state topic: %+v", items)
	}
}

// The source's only replica is moving from broker 0 to broker 1, so that its metadata lists both.
//
//lockstep:race
func TestSyncer_SourceIsBeingReassigned(t *testing.T) {
	t.Parallel()
	src, dst := kafkatest.NewFake(t), kafkatest.NewFake(t, kfake.ClusterID("fake-target"))
	kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: "orders", Replicas: 1})
	relay := kafkatest.NewRelay(t, src)
	relay.Edit(func(resp kmsg.Response) {
		if m, ok := resp.(*kmsg.MetadataResponse); ok && len(m.Topics) > 0 {
			m.Topics[0].Partitions[0].Replicas, m.Topics[0].Partitions[0].ISR = []int32{1, 0}, []int32{0}
		}
	})
	src.ControlKey(kmsg.ListPartitionReassignments.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		src.KeepControl()
		resp := req.ResponseKind().(*kmsg.ListPartitionReassignmentsResponse)
		resp.Topics = []kmsg.ListPartitionReassignmentsResponseTopic{{Topic: "orders",
			Partitions: []kmsg.ListPartitionReassignmentsResponseTopicPartition{{AddingReplicas: []int32{1}, RemovingReplicas: []int32{0}}}}}
		return resp, nil, true
	})
	s, _ := syncer(t, relay, dst, nil)
	if d, err := Durability(within(t), s.o.Link, s.o.Src); err != nil || d.Replicas != 1 {
		t.Errorf("the state topic goes by %+v, %v", d, err)
	}
	running(t, s)
	await(t, s, "orders", TopicCopied)
	scope, _ := s.Scope()
	if items := (Sizes{Target: s.o.Dst}).Pass(within(t), scope).Items; scope.Topics[0].DstReplicas != 1 || len(items) > 0 {
		t.Errorf("the mirror has %d replicas, and the differences are %+v", scope.Topics[0].DstReplicas, items)
	}
}

func TestPreview_ReplicasOfATargetWithADefault(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		brokers, configured int
		lacks               []kmsg.Key
		want                int16
	}{
		"the default":              {brokers: 3, want: 3},
		"fewer brokers":            {brokers: 2, want: 2},
		"one broker":               {brokers: 1, want: 1},
		"replication_factor":       {brokers: 3, configured: 1, want: 1},
		"the default is not known": {brokers: 3, lacks: []kmsg.Key{kmsg.DescribeConfigs}, want: 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			src := kafkatest.NewFake(t)
			dst := kafkatest.NewFake(t, kfake.NumBrokers(c.brokers), kfake.ClusterID("fake-target"), kfake.BrokerConfigs(map[string]string{"default.replication.factor": "3"}))
			kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: "orders"})
			s, _ := syncer(t, src, kafkatest.NewRelay(t, dst, c.lacks...), nil)
			meta, err := s.o.Src.Metadata(within(t))
			if err != nil {
				t.Fatal(err)
			}
			link := s.o.Link
			link.ReplicationFactor = c.configured
			wanted, _ := Select(link, meta.Topics, nil, nil)
			if got := Preview(within(t), link, s.o.Src, s.o.Dst, wanted, c.brokers); len(got) != 1 || got[0].Err != nil || got[0].Replication != c.want {
				t.Errorf("%+v, want %d replicas", got, c.want)
			}
		})
	}
}
