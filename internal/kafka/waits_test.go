package kafka

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/base/waiting"
	"lockstep/internal/test/kafkatest"
)

// A healthy leader holds a write back while a dead follower is still in its ISR.
func TestUnresponsive_DoesNotBlameALeaderThatWaitsForReplicas(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		fake := newFake(t, kfake.NumBrokers(1), kfake.SeedTopics(1, "t"))
		release := make(chan struct{})
		defer close(release)
		fake.ControlKey(kmsg.Produce.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
			fake.SleepControl(func() { <-release })
			return nil, nil, false
		})
		c := dialFake(t, fake, Options{})
		ctx, stop := waiting.Track(testContext(t), waiting.Options{})
		defer stop()
		if _, err := c.Metadata(ctx, "t"); err != nil {
			t.Fatal(err)
		}
		cl, err := c.NewClient("state")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(cl.Close)
		cl.Produce(ctx, &kgo.Record{Topic: "t"}, nil)

		eventually(t, "an unacknowledged write as the only cause", func() bool {
			return strings.HasSuffix(c.Unresponsive(), " at "+fake.ListenAddrs()[0]+" "+errUnacknowledged.Error())
		})
	})
}

// A coordinator holds commits and stable reads of committed offsets back while a dead follower is still in the ISR.
//
//lockstep:race
func TestCommittedOffsets_WaitForReplicasAndHoldUpNoOthers(t *testing.T) {
	t.Parallel()
	for key, send := range map[kmsg.Key]func(context.Context, *Cluster){
		kmsg.OffsetFetch: func(ctx context.Context, c *Cluster) { _, _ = c.FetchOffsets(ctx, 0, []string{"g"}) },
		kmsg.OffsetCommit: func(ctx context.Context, c *Cluster) {
			_, _ = c.CommitOffsets(ctx, 0, &kmsg.OffsetCommitRequest{Group: "g"})
		},
	} {
		t.Run(key.Name(), func(t *testing.T) {
			t.Parallel()
			kafkatest.Simulate(t, func(t *testing.T) {
				fake := newFake(t, kfake.NumBrokers(1), kfake.SeedTopics(1, "t"))
				release := make(chan struct{})
				defer close(release)
				fake.ControlKey(key.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
					fake.SleepControl(func() { <-release })
					return nil, nil, false
				})
				c := dialFake(t, fake, Options{})
				ctx, stop := waiting.Track(testContext(t), waiting.Options{})
				defer stop()
				go send(ctx, c)
				eventually(t, "a replica as the only cause", func() bool {
					return strings.HasSuffix(c.Unresponsive(), " at "+fake.ListenAddrs()[0]+" "+errOffsetsHeld.Error())
				})
				if _, err := c.Metadata(ctx, "t"); err != nil {
					t.Error(err)
				}
			})
		})
	}
}

// A broker serves one request of a connection at a time, and one that it forwards may take half a minute.
//
//lockstep:race
func TestController_ForwardedRequestsHoldUpNoOthers(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		fake := newFake(t, kfake.NumBrokers(1), kfake.SeedTopics(1, "t"))
		held, release := make(chan struct{}, 2), make(chan struct{})
		defer close(release)
		for _, key := range []kmsg.Key{kmsg.IncrementalAlterConfigs, kmsg.CreateTopics} {
			fake.ControlKey(key.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
				held <- struct{}{}
				fake.SleepControl(func() { <-release })
				return nil, nil, false
			})
		}
		c := dialFake(t, fake, Options{})
		ctx, stop := waiting.Track(testContext(t), waiting.Options{})
		defer stop()
		if _, err := c.Metadata(ctx, "t"); err != nil {
			t.Fatal(err)
		}
		forwarded, cancel := context.WithCancel(ctx)
		var wg sync.WaitGroup
		defer wg.Wait()
		defer cancel()
		wg.Go(func() { _, _ = c.AlterTopics(forwarded, true, TopicChange{Topic: "t"}) })
		wg.Go(func() {
			_, _ = c.CreateTopics(forwarded, time.Minute, true, NewTopic{Name: "u", Partitions: 1, Replication: 1})
		})
		<-held
		<-held

		soon, cancelSoon := context.WithTimeout(ctx, 8*time.Second) // the library drops a silent connection after ten
		defer cancelSoon()
		if _, err := c.Metadata(soon, "t"); err != nil {
			t.Errorf("metadata: %v", err)
		}
		if _, err := c.DescribeTopic(soon, "t"); err != nil {
			t.Errorf("configs: %v", err)
		}
		eventually(t, "the controller as the cause", func() bool { return strings.HasSuffix(c.Unresponsive(), errForwarded.Error()) })
	})
}

func TestConnections_BlameOnlyADialThatLasts(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, broker := newConnections(), kgo.BrokerMetadata{Host: "b", Port: 1}
		want := func(when string, want error) {
			t.Helper()
			if got := c.failures(silentAfter)["b:1"]; !errors.Is(got, want) {
				t.Errorf("%s the failure is %v, want %v", when, got, want)
			}
		}
		c.dialing("b:1")
		want("as a dial starts", nil)
		c.OnBrokerConnect(broker, time.Millisecond, nil, context.Canceled)
		<-time.After(silentAfter)
		want("after a dial was cancelled early", nil)
		c.dialing("b:1")
		c.OnBrokerConnect(broker, time.Millisecond, nil, context.DeadlineExceeded)
		want("after a dial whose request had spent its time on another broker", nil)
		c.dialing("b:1")
		<-time.After(silentAfter)
		want("while a dial hangs", errNoAnswer)
		c.OnBrokerConnect(broker, silentAfter, nil, context.Canceled)
		want("after a hanging dial was cancelled", errNoAnswer)
		c.dialing("b:1")
		c.OnBrokerConnect(broker, time.Millisecond, nil, nil)
		want("after a connection succeeded", nil)
	})
}
