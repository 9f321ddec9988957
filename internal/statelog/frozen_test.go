package statelog

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/base/pause"
	"lockstep/internal/test/kafkatest"
)

// A frozen broker accepts connections and responds to nothing. Writes to it pile up until Kafka moves its partitions.
//
//lockstep:race
func TestPut_FollowsTheLeadersOfAFrozenBroker(t *testing.T) {
	t.Parallel()
	for movedAfter := 9 * time.Second; movedAfter < 20*time.Second; movedAfter += 1300 * time.Millisecond {
		t.Run(movedAfter.String(), func(t *testing.T) {
			t.Parallel()
			kafkatest.Simulate(t, func(t *testing.T) {
				const frozen = 2
				l, fake := ready(t, kfake.NumBrokers(3))
				spreadLeaders(t, l, fake, frozen+1)
				var entries []Entry
				for p := range int32(Partitions) {
					entries = append(entries, Entry{Partition: p, Key: "k", Value: []byte("v")})
				}
				put(t, l, entries...)
				defer keepWriting(t, l, entries)()
				pause.For(t.Context(), time.Second)

				fake.Control(func(kmsg.Request) (kmsg.Response, error, bool) {
					fake.KeepControl()
					return nil, nil, fake.CurrentNode() == frozen
				})
				pause.For(t.Context(), movedAfter)
				spreadLeaders(t, l, fake, frozen)
				moved := time.Now()
				put(t, l, entries...)
				if took := time.Since(moved); took > produceWait+produceOverhead {
					t.Errorf("a write took %s of simulated time after the leaders had moved, longer than one request may", took)
				}
			})
		})
	}
}

// spreadLeaders gives the state topic's partitions to the first brokers.
func spreadLeaders(t *testing.T, l *Log, fake *kafkatest.Fake, brokers int32) {
	t.Helper()
	for p := range int32(Partitions) {
		if err := fake.MoveTopicPartition(l.Topic(), p, p%brokers); err != nil {
			t.Fatal(err)
		}
	}
}

// keepWriting writes ten of the entries a second, in turn, without waiting for earlier ones.
func keepWriting(t *testing.T, l *Log, entries []Entry) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var writers sync.WaitGroup
	writers.Go(func() {
		for i := 0; pause.For(ctx, 100*time.Millisecond); i++ {
			writers.Go(func() {
				if err := l.Put(ctx, entries[i%len(entries)]); err != nil && ctx.Err() == nil {
					t.Error(err)
				}
			})
		}
	})
	return func() {
		cancel()
		writers.Wait()
	}
}
