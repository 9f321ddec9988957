package kafka

import (
	"context"
	"errors"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/config"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/simnet"
)

// splitCluster is a fake of three brokers with topic "t". Broker 0 leads it.
type splitCluster struct {
	*kafkatest.Fake
	was *kmsg.MetadataResponse // its metadata at the start
}

func newSplitCluster(t *testing.T) splitCluster {
	t.Helper()
	f := splitCluster{Fake: newFake(t, kfake.NumBrokers(3), kfake.SeedTopics(1, "t"))}
	f.lead(t, 0)
	f.was = f.metadata(t)
	return f
}

func (f splitCluster) lead(t *testing.T, broker int32) {
	t.Helper()
	if err := f.MoveTopicPartition("t", 0, broker); err != nil {
		t.Fatal(err)
	}
}

func (f splitCluster) metadata(t *testing.T) *kmsg.MetadataResponse {
	t.Helper()
	resp, err := metadataRequest(nil).RequestWith(testContext(t), dialFake(t, f.Fake, Options{}).Admin())
	if err != nil {
		t.Fatal(err)
	}
	return resp
}

// respond makes each broker respond with the metadata that of gives for it.
func (f splitCluster) respond(of func(broker int32) *kmsg.MetadataResponse) {
	f.ControlKey(kmsg.Metadata.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		f.KeepControl()
		resp := *of(f.CurrentNode())
		resp.Version = req.GetVersion()
		if req.(*kmsg.MetadataRequest).Topics != nil && len(req.(*kmsg.MetadataRequest).Topics) == 0 {
			resp.Topics = nil
		}
		return &resp, nil, true
	})
}

// outdate moves the leader to broker 1 without telling broker 0. With fenced, the others no longer list broker 0.
func (f splitCluster) outdate(t *testing.T, fenced bool) {
	t.Helper()
	f.lead(t, 1)
	now := f.metadata(t)
	now.Brokers = slices.DeleteFunc(now.Brokers, func(b kmsg.MetadataResponseBroker) bool { return fenced && b.NodeID == 0 })
	f.respond(func(broker int32) *kmsg.MetadataResponse {
		if broker == 0 {
			return f.was
		}
		return now
	})
}

func leaderOfT(t *testing.T, c *Cluster) int32 {
	t.Helper()
	meta, err := c.Metadata(testContext(t), "t")
	if err != nil {
		t.Fatal(err)
	}
	return meta.Topics["t"].Parts[0].Leader
}

//lockstep:race
func TestMetadata_FencedBrokerIsNotBelieved(t *testing.T) {
	t.Parallel()
	f := newSplitCluster(t)
	f.outdate(t, true)
	for turn := range 3 { // each broker is the first to be queried once
		c := dialConfig(t, config.Cluster{Name: "c", Brokers: f.ListenAddrs()[:1]}, Options{})
		c.roster.turn = turn
		for range 5 {
			if got := leaderOfT(t, c); got != 1 {
				t.Fatalf("turn %d: the leader is broker %d", turn, got)
			}
		}
	}
}

// A fenced broker has no controller to forward a request to, and may name itself as the one to send it to.
func TestController_AvoidsAFencedBroker(t *testing.T) {
	t.Parallel()
	f := newSplitCluster(t)
	f.was.ControllerID = 0
	f.outdate(t, true)
	for _, key := range []kmsg.Key{kmsg.IncrementalAlterConfigs, kmsg.CreateTopics} {
		f.ControlKey(key.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
			if f.KeepControl(); f.CurrentNode() == 0 {
				t.Errorf("the fenced broker got %s", key.Name())
			}
			return req.ResponseKind(), nil, true
		})
	}
	c := dialFake(t, f.Fake, Options{})
	leaderOfT(t, c)
	for range 12 {
		if _, err := c.CreateTopics(testContext(t), time.Second, true, NewTopic{Name: "u"}); err != nil {
			t.Fatal(err)
		}
		if _, err := c.AlterTopics(testContext(t), true, TopicChange{Topic: "t"}); err != nil {
			t.Fatal(err)
		}
	}
}

func TestMetadata_NeverReturnsToAnOlderEpoch(t *testing.T) {
	t.Parallel()
	f := newSplitCluster(t)
	f.outdate(t, false)
	c := dialFake(t, f.Fake, Options{})
	eventually(t, "the new leader is seen", func() bool { return leaderOfT(t, c) == 1 })
	for range 9 {
		if got := leaderOfT(t, c); got != 1 {
			t.Fatalf("the leader is broker %d again", got)
		}
	}
}

//lockstep:race
func TestMetadata_RestoredClusterIsBelieved(t *testing.T) {
	t.Parallel()
	f := newSplitCluster(t)
	f.lead(t, 1)
	c := dialFake(t, f.Fake, Options{})
	if got := leaderOfT(t, c); got != 1 {
		t.Fatalf("the leader is broker %d", got)
	}
	f.respond(func(int32) *kmsg.MetadataResponse { return f.was })
	if got := leaderOfT(t, c); got != 0 {
		t.Errorf("all brokers have the older epoch, and the leader is broker %d", got)
	}
}

// hang makes broker 0 accept requests and never respond. asked reports whether it got one with the key.
func (f splitCluster) hang(t *testing.T, key kmsg.Key) (asked func() bool) {
	var got atomic.Bool
	release := make(chan struct{})
	t.Cleanup(func() { close(release) })
	f.Control(func(req kmsg.Request) (kmsg.Response, error, bool) {
		f.KeepControl()
		if f.CurrentNode() == 0 {
			got.CompareAndSwap(false, req.Key() == key.Int16())
			f.SleepControl(func() { <-release })
		}
		return nil, nil, false
	})
	return got.Load
}

//lockstep:race
func TestReadAt_LeavesAHungLeaderWhenItIsReplaced(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		f := newSplitCluster(t)
		c, p := dialFake(t, f.Fake, Options{Timeout: 9 * time.Second}), Part{Topic: "t"} // less than the library waits
		put(t, c, p, 3, "v")
		if _, err := c.ReadAt(testContext(t), p, 0, 1000, false); err != nil {
			t.Fatal(err)
		}
		asked := f.hang(t, kmsg.Fetch)
		read := make(chan error, 1)
		go func() {
			_, err := c.ReadAt(testContext(t), p, 0, 1000, false)
			read <- err
		}()
		eventually(t, "the leader got the fetch", asked)
		f.lead(t, 1)
		if err := <-read; err != nil {
			t.Error(err)
		}
	})
}

//lockstep:race
func TestDial_GivesUpOnlyAFencedBrokerEarly(t *testing.T) {
	t.Parallel()
	const timeout = 9 * time.Second
	for name, c := range map[string]struct {
		fencedAfter, want time.Duration
	}{
		"fenced before":    {0, fencedPatience},
		"fenced meanwhile": {3 * time.Second, 2 * fencedPatience},
		"only slow":        {time.Hour, timeout},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kafkatest.Simulate(t, func(t *testing.T) {
				cluster := &Cluster{auth: &auth{tcp: func(ctx context.Context, _, _ string) (net.Conn, error) {
					<-ctx.Done()
					return nil, ctx.Err()
				}}}
				cluster.roster.list(map[int32]string{0: "a:1", 1: "b:1"})
				defer time.AfterFunc(c.fencedAfter, func() { cluster.roster.list(map[int32]string{1: "b:1"}) }).Stop()
				ctx, cancel := context.WithTimeout(t.Context(), timeout)
				defer cancel()
				began := time.Now()
				_, err := cluster.dialUnlessFenced(ctx, "tcp", "a:1")
				if took := time.Since(began).Truncate(time.Second); took != c.want || !isTimeout(err) {
					t.Errorf("got %v after %s, want a timeout after %s", err, took, c.want)
				}
			})
		})
	}
}

// A request for many topics may be slow because the cluster is busy. Metadata for all of them each second would make it slower.
func TestWhileLeader_LooksUpFewTopicsAtATime(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		names := make([]string, 250)
		for i := range names {
			names[i] = "t" + strconv.Itoa(1000+i)
		}
		f, ctx := newFake(t, kfake.NumBrokers(3), kfake.SeedTopics(1, names...)), testContext(t)
		var parts []Part
		for _, name := range names {
			parts = append(parts, Part{Topic: name})
			if err := f.MoveTopicPartition(name, 0, 0); err != nil {
				t.Fatal(err)
			}
		}
		c := dialFake(t, f, Options{})
		byBroker, lost := c.locate(ctx, c.admin, parts)
		if len(lost) > 0 {
			t.Fatal(lost)
		}
		var most atomic.Int64
		f.ControlKey(kmsg.Metadata.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
			f.KeepControl()
			most.Store(max(most.Load(), int64(len(req.(*kmsg.MetadataRequest).Topics))))
			return nil, nil, false
		})
		if err := f.MoveTopicPartition(names[len(names)-1], 0, 1); err != nil {
			t.Fatal(err)
		}
		err := c.whileLeader(ctx, 0, byBroker[0], func(ctx context.Context) error {
			<-ctx.Done()
			return ctx.Err()
		})
		if !errors.Is(err, errLeaderMoved) {
			t.Errorf("the last topic has another leader, and the request ends with: %v", err)
		}
		if n := most.Load(); n > 100 {
			t.Errorf("a metadata request names %d topics", n)
		}
	})
}

//lockstep:race
func TestReadAt_EmptyResponseOfAFormerLeaderIsNoProof(t *testing.T) {
	t.Parallel()
	f := newSplitCluster(t)
	c, p := dialFake(t, f.Fake, Options{}), Part{Topic: "t"}
	if _, err := c.ReadAt(testContext(t), p, 0, 1000, false); err != nil {
		t.Fatal(err)
	}
	c.leaders[p.key()] = cachedLeader{c.leaders[p.key()].leaderInfo, time.Now().Add(-leaderCheckEvery)}
	f.lead(t, 1)
	put(t, dialFake(t, f.Fake, Options{}), p, 3, "v")
	f.ControlKey(kmsg.Fetch.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		f.KeepControl()
		resp := req.ResponseKind().(*kmsg.FetchResponse)
		resp.Topics = []kmsg.FetchResponseTopic{{TopicID: f.was.Topics[0].TopicID, Partitions: []kmsg.FetchResponseTopicPartition{kmsg.NewFetchResponseTopicPartition()}}}
		return resp, nil, f.CurrentNode() == 0
	})
	if got, err := c.ReadAt(testContext(t), p, 0, 1000, false); err != nil || got.HighWatermark != 3 {
		t.Errorf("high watermark %d, want 3: %v", got.HighWatermark, err)
	}
}

//lockstep:race
func TestSkipSilent_NamesTheBrokerAndFailsAtOnceAfterwards(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		f := newSplitCluster(t)
		c, p := dialFake(t, f.Fake, Options{Timeout: time.Minute}), Part{Topic: "t"}
		f.hang(t, kmsg.ListOffsets)
		err := c.ListOffsets(SkipSilent(testContext(t)), []Part{p}, AtEnd, false)[p].Err
		if !errors.Is(err, errSilent) || !strings.Contains(err.Error(), "broker 0 at "+f.ListenAddrs()[0]) {
			t.Errorf("error %v", err)
		}
		err = c.whileLeader(SkipSilent(testContext(t)), 0, nil, func(context.Context) error { return nil })
		if !errors.Is(err, errSilent) {
			t.Errorf("another request is sent to the silent broker: %v", err)
		}
	})
}

//lockstep:race
func TestLeaders_MissingSaysWhy(t *testing.T) {
	t.Parallel()
	l, p := deaf(t), Part{Topic: "t"}
	l.feed(metaOf(1, 3, 5))
	if l.Stale(p, -1); l.Missing(p) != nil {
		t.Errorf("a leader that is looked up again is missing: %v", l.Missing(p))
	}
	if l.feed(metaOf(1, -1, 6)); l.Missing(p) == nil || !strings.Contains(l.Missing(p).Error(), "has no leader") {
		t.Errorf("without a leader: %v", l.Missing(p))
	}
	if l.feed(Meta{}); !errors.Is(l.Missing(p), kerr.UnknownTopicOrPartition) {
		t.Errorf("without the topic: %v", l.Missing(p))
	}
	if l.noteError(errNoAnswer); !errors.Is(l.Missing(p), errNoAnswer) {
		t.Errorf("without metadata: %v", l.Missing(p))
	}
}

// The fake rejects another broker's config without Kafka's message, so the check falls back to the partition's leader.
func TestWrongAddresses_AddressReachesAnotherBroker(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		f := newSplitCluster(t)
		addrs, ctx := f.ListenAddrs(), testContext(t)
		if wrong := dialFake(t, f.Fake, Options{}).WrongAddresses(ctx); len(wrong) > 0 {
			t.Errorf("with right addresses: %v", wrong)
		}
		c := dialFake(t, f.Fake, Options{Dialer: func(ctx context.Context, network, addr string) (net.Conn, error) {
			if addr == addrs[0] {
				addr = addrs[1]
			}
			return simnet.Dial(ctx, network, addr)
		}})
		f.ignoreBrokerIDs()
		if wrong := c.WrongAddresses(ctx); len(wrong) != 1 || wrong[0].Broker != 0 || wrong[0].Address != addrs[0] {
			t.Errorf("wrong addresses: %v", wrong)
		}
		if _, err := c.ListGroups(ctx, 0, nil); err == nil || !strings.Contains(err.Error(), "address "+addrs[0]) {
			t.Errorf("another broker's groups pass for those of broker 0: %v", err)
		}
		if _, err := c.ListGroups(ctx, 1, nil); err != nil {
			t.Error(err)
		}
	})
}

func TestWrongAddresses_TwoBrokersAdvertiseOne(t *testing.T) {
	t.Parallel()
	f := newSplitCluster(t)
	shared := f.was.Brokers[0]
	f.was.Brokers[1].Port = shared.Port
	f.respond(func(int32) *kmsg.MetadataResponse { return f.was })
	wrong := dialFake(t, f.Fake, Options{}).WrongAddresses(testContext(t))
	if address := net.JoinHostPort(shared.Host, strconv.Itoa(int(shared.Port))); len(wrong) != 2 || wrong[0].Address != address || wrong[1].Address != address {
		t.Errorf("wrong addresses: %v, want %s twice", wrong, address)
	}
}

// ignoreBrokerIDs lets a client connect to another broker than it means to.
func (f splitCluster) ignoreBrokerIDs() {
	f.ControlKey(kmsg.ApiVersions.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		f.KeepControl()
		req.(*kmsg.ApiVersionsRequest).ClusterID, req.(*kmsg.ApiVersionsRequest).NodeID = nil, -1 // Kafka 4.3 does not check them
		return nil, nil, false
	})
}

// A balancer sends the connections for two brokers to one of them, which hides the other's groups.
//
//lockstep:race
func TestWrongAddresses_SharedOneHidesGroups(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		f, ctx := newSplitCluster(t), testContext(t)
		f.was.Brokers[0].Port = f.was.Brokers[1].Port
		f.respond(func(int32) *kmsg.MetadataResponse { return f.was })
		f.ignoreBrokerIDs()
		c := dialFake(t, f.Fake, Options{})
		if wrong := c.WrongAddresses(ctx); len(wrong) != 2 || wrong[0].Unproven || !wrong[1].Unproven {
			t.Errorf("want broker 0 wrong, and broker 1 only shared: %v", wrong)
		}
		if _, err := c.ListGroups(ctx, 0, nil); err == nil {
			t.Error("another broker's groups pass for those of broker 0")
		}
	})
}

//lockstep:race
func TestWrongAddresses_SameIDInAnotherCluster(t *testing.T) {
	t.Parallel()
	f, other := newSplitCluster(t), splitCluster{Fake: newFake(t, kfake.NumBrokers(3), kfake.ClusterID("other"))}
	f.ignoreBrokerIDs()
	other.ignoreBrokerIDs()
	f.was.Brokers[1] = other.metadata(t).Brokers[1]
	f.respond(func(int32) *kmsg.MetadataResponse { return f.was })
	wrong := dialFake(t, f.Fake, Options{}).WrongAddresses(testContext(t))
	if len(wrong) != 1 || wrong[0].Broker != 1 || wrong[0].Address != other.ListenAddrs()[1] {
		t.Errorf("wrong addresses: %v, want %s of broker 1", wrong, other.ListenAddrs()[1])
	}
}
