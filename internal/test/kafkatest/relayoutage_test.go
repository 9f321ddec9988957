package kafkatest

import (
	"context"
	"errors"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/test/simnet"
)

func clientThrough(t *testing.T, r *Relay) *kgo.Client {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(r.Brokers()...), kgo.Dialer(simnet.Dial), kgo.RequestRetries(0), kgo.DisableClientMetrics())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return client
}

//lockstep:race
func TestRelay_RefusesAndFallsSilentUntilItIsRestored(t *testing.T) {
	t.Parallel()
	Simulate(t, func(t *testing.T) {
		r := NewRelay(t, NewFake(t))
		addrs := r.Brokers()
		ping := func() error {
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
			defer cancel()
			return clientThrough(t, r).Ping(ctx)
		}
		for _, c := range []struct {
			fail func()
			want error
		}{{r.Refuse, syscall.ECONNREFUSED}, {r.Silence, context.DeadlineExceeded}} {
			c.fail()
			if err := ping(); !errors.Is(err, c.want) {
				t.Errorf("got %v, want %v", err, c.want)
			}
			r.Restore()
			if err := ping(); err != nil || r.Brokers()[0] != addrs[0] {
				t.Errorf("afterwards: %v, at %v instead of %v", err, r.Brokers(), addrs)
			}
		}
	})
}

func TestRelay_DropsTheRequestAtWhichItRefuses(t *testing.T) {
	t.Parallel()
	fake := NewFake(t)
	r := NewRelay(t, fake)
	broker := clientThrough(t, r).SeedBrokers()[0]
	if _, err := broker.Request(t.Context(), kmsg.NewPtrListGroupsRequest()); err != nil {
		t.Fatal(err)
	}
	var arrived atomic.Bool
	fake.ControlKey(kmsg.ListGroups.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
		arrived.Store(true)
		return nil, nil, false
	})
	r.OnRequest(r.Refuse)
	if _, err := broker.Request(t.Context(), kmsg.NewPtrListGroupsRequest()); err == nil || arrived.Load() {
		t.Errorf("the request arrived: %t, with error %v", arrived.Load(), err)
	}
}

func TestRelay_EndsAFakesPastEpochAsKafkaDoes(t *testing.T) {
	t.Parallel()
	fake := NewFake(t)
	topic := Topic(t, fake)
	Produce(t, fake, topic, 0, Records(5, 1))
	fake.ShufflePartitionLeaders()
	for want, client := range map[int64]*kgo.Client{-1: NewClient(t, fake), 5: clientThrough(t, NewRelay(t, fake))} {
		req := kmsg.NewPtrOffsetForLeaderEpochRequest()
		req.ReplicaID = -1
		req.Topics = []kmsg.OffsetForLeaderEpochRequestTopic{{Topic: topic, Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{{CurrentLeaderEpoch: -1}}}}
		resp, err := req.RequestWith(t.Context(), client)
		if err != nil || resp.Topics[0].Partitions[0].EndOffset != want {
			t.Errorf("got %+v, %v; want the end offset %d", resp, err, want)
		}
	}
}
