package kafka

import (
	"errors"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/config"
	"lockstep/internal/test/kafkatest"
)

//lockstep:race
func TestHasTopicIDs(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		opts []kfake.Opt
		want bool
	}{
		"new, empty":        {nil, true},
		"new, with a topic": {[]kfake.Opt{kfake.SeedTopics(1, "t")}, true},
		"old, empty":        {[]kfake.Opt{kafkatest.WithoutTopicIDs()}, false},
		"old, with a topic": {[]kfake.Opt{kafkatest.WithoutTopicIDs(), kfake.SeedTopics(1, "t")}, false},
	} {
		if got, err := dialFake(t, newFake(t, c.opts...), Options{}).HasTopicIDs(testContext(t)); got != c.want || err != nil {
			t.Errorf("%s: HasTopicIDs = %v, %v; want %v", name, got, err, c.want)
		}
	}
}

func TestMetadata_BrokerThatHasJustStarted(t *testing.T) {
	t.Parallel()
	fake := newFake(t, kfake.NumBrokers(1), kfake.SeedTopics(1, "t"))
	fake.ControlKey(kmsg.Metadata.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		return req.ResponseKind(), nil, true
	})
	if meta, err := dialFake(t, fake, Options{}).Metadata(testContext(t)); !errors.Is(err, errNoMetadata) {
		t.Errorf("a response without brokers gave the topics %v and the error %v", meta.Topics, err)
	}
}

// A cluster on ZooKeeper that restarts lists no broker, then brokers without topics, then everything.
//
//lockstep:race
func TestMetadata_TopicsAreNotDeletedByARestart(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		fake := newFake(t, kfake.NumBrokers(1), kfake.SeedTopics(1, "t"))
		c := dialFake(t, fake, Options{})
		if _, err := c.Metadata(testContext(t)); err != nil {
			t.Fatal(err)
		}
		brokers, err := (&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}}).RequestWith(testContext(t), c.Admin())
		if err != nil {
			t.Fatal(err)
		}
		var listsBrokers, listsTopics atomic.Bool
		fake.ControlKey(kmsg.Metadata.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
			fake.KeepControl()
			resp := req.ResponseKind().(*kmsg.MetadataResponse)
			if listsBrokers.Load() {
				resp.Brokers, resp.ClusterID = brokers.Brokers, brokers.ClusterID
			}
			for _, topic := range req.(*kmsg.MetadataRequest).Topics {
				resp.Topics = append(resp.Topics, kmsg.MetadataResponseTopic{Topic: topic.Topic, ErrorCode: kerr.UnknownTopicOrPartition.Code})
			}
			return resp, nil, !listsTopics.Load()
		})
		wantStarting := func(topics ...string) {
			t.Helper()
			if meta, err := c.Metadata(testContext(t), topics...); !errors.Is(err, errNoMetadata) {
				t.Errorf("a request for %q gave the topics %v and the error %v", topics, meta.Topics, err)
			}
		}
		wantUnknown := func(when, topic string) {
			t.Helper()
			if meta, err := c.Metadata(testContext(t), topic); err != nil || !errors.Is(meta.Topics[topic].Err, kerr.UnknownTopicOrPartition) {
				t.Errorf("%s, topic %s is %+v with the error %v", when, topic, meta.Topics[topic], err)
			}
		}
		wantStarting("t")
		listsBrokers.Store(true)
		wantStarting("t")
		wantStarting()
		listsTopics.Store(true)
		wantUnknown("after the restart", "other")
		listsTopics.Store(false)
		wantUnknown("without a restart", "t")
	})
}

// A cluster without topics tells only by its inter.broker.protocol.version.
func TestHasTopicIDs_ByTheProtocolVersion(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	old := kafkatest.Start(t, kafkatest.Options{Version: kafkatest.Kafka28, Properties: kafkatest.OldProtocol()})
	c := dialConfig(t, config.Cluster{Name: "old", Brokers: old.Brokers()}, Options{})
	if got, err := c.HasTopicIDs(t.Context()); got || err != nil {
		t.Errorf("with protocol 2.7: HasTopicIDs = %v, %v", got, err)
	}
	old.Reconfigure(t, map[string]string{"inter.broker.protocol.version": "2.8"})
	if got, err := c.HasTopicIDs(t.Context()); !got || err != nil {
		t.Errorf("with protocol 2.8: HasTopicIDs = %v, %v", got, err)
	}
}
