package connect

import (
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/config"
	"lockstep/internal/kafka"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/linktest"
)

type broker struct {
	*testing.T
	fake    *kafkatest.Fake
	cluster *kafka.Cluster
	fetches atomic.Int32
}

func newBroker(t *testing.T) *broker {
	t.Helper()
	b := &broker{T: t, fake: kafkatest.NewFake(t, kfake.NumBrokers(1))}
	b.fake.ControlKey(kmsg.Fetch.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
		b.fetches.Add(1)
		return nil, nil, false
	})
	b.cluster = linktest.Dial(t, "c", b.fake)
	return b
}

func (b *broker) topic(name, policy string, partitions int32) {
	b.Helper()
	kafkatest.Topic(b.T, b.fake, kafkatest.TopicOptions{Name: name, Partitions: partitions, Configs: map[string]string{"cleanup.policy": policy}})
}

func (b *broker) put(topic, key, value string) {
	b.Helper()
	kafkatest.Produce(b.T, b.fake, topic, 0, []*kgo.Record{{Key: []byte(key), Value: orNull(value)}})
}

func defaultLink() config.Link {
	all := []string{".*"}
	return config.Link{Topics: config.Topics{Include: all}, Groups: config.Groups{Include: all, Exclude: []string{"connect-.*"}, ConnectSinks: true}}
}

//lockstep:race
func TestFinder_ReadsOnlyNewRecordsOfPossibleConfigTopics(t *testing.T) {
	t.Parallel()
	b := newBroker(t)
	var f Finder
	find := func(limit int, want Found, fetches int32) {
		t.Helper()
		got, err := f.Find(t.Context(), b.cluster, defaultLink(), []string{"connect-a", "connect-b", "connect-c"}, limit)
		if n := b.fetches.Swap(0); err != nil || !maps.Equal(got, want) || n != fetches {
			t.Fatalf("found %v with %d fetches, want %v with %d; %v", got, n, want, fetches, err)
		}
	}
	b.topic("audit", "delete", 1)
	b.put("audit", "connector-c", sinkConfig)
	b.topic("wide", "compact", 2)
	b.put("wide", "connector-c", sinkConfig)
	b.topic("app", "compact", 1)
	b.put("app", "key", string(make([]byte, sampleBytes)))
	b.topic("my_configs", "compact", 1)
	b.put("my_configs", "connector-gone", "")
	b.put("my_configs", "connector-a", sinkConfig)
	b.put("my_configs", "connector-without-group", sinkConfig)
	b.topic("x", "compact", 1)
	want := Found{"connect-a": "my_configs"}
	find(1, want, 1)
	find(FullSearch, want, 1)
	b.put("app", "key", "value")
	find(FullSearch, want, 0)

	b.put("my_configs", "connector-a", "")
	b.put("x", "connector-b", sinkConfig)
	want["connect-b"] = "x"
	find(FullSearch, want, 2)
}

func TestFinder_NeedsNoClusterWithoutAnUndecidedGroup(t *testing.T) {
	t.Parallel()
	link := Found{"connect-known": "configs"}.Apply(defaultLink())
	if got, err := new(Finder).Find(t.Context(), nil, link, []string{"billing", "connect-known"}, FullSearch); len(got) > 0 || err != nil {
		t.Errorf("got %v, %v", got, err)
	}
}

func TestOffsetsTopics_ReadsTheLikeliestAndReportsTheRest(t *testing.T) {
	t.Parallel()
	b := newBroker(t)
	names := []string{"empty-offsets", "other-offsets", "z-offsets"}
	for i := range QuickSearch {
		names = append(names, fmt.Sprint("app", i))
	}
	var parts []kafka.Part
	for _, name := range names {
		b.topic(name, "compact", 1)
		parts = append(parts, kafka.Part{Topic: name})
	}
	b.put("other-offsets", "key", "{}")
	b.put("z-offsets", "written by hand", "{}")
	b.put("z-offsets", `["shop",{}]`, "{}")
	for _, n := range []int{QuickSearch, len(parts)} {
		if got, err := OffsetsTopics(t.Context(), b.cluster, parts[:n]); !slices.Equal(got, []string{"z-offsets"}) || (err != nil) != (n > QuickSearch) {
			t.Errorf("among %d topics: %v, %v", n, got, err)
		}
	}
}
