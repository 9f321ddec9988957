package kafkatest

import (
	"context"
	"net"
	"slices"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/test/simnet"
)

// Fake is an in-process Kafka. It is good for protocol flow and fault hooks; see facts_fake_test.go for where it
// behaves otherwise than Kafka.
type Fake struct {
	*kfake.Cluster
	admin *kgo.Client

	mu         sync.Mutex // keeps a control function from falling asleep after beginClose
	closing    context.Context
	beginClose context.CancelFunc
	sleeping   sync.WaitGroup
}

// NewFake starts a fake cluster (three brokers unless opts say otherwise), closed by t.Cleanup.
func NewFake(t testing.TB, opts ...kfake.Opt) *Fake {
	t.Helper()
	listen := func(_, addr string) (net.Listener, error) { return simnet.Listen(t.Context(), addr) }
	kafkasDefault := kfake.BrokerConfigs(map[string]string{"default.replication.factor": "1"}) // kfake reports 3
	c, err := kfake.NewCluster(append([]kfake.Opt{kfake.ListenFn(listen), kafkasDefault}, opts...)...)
	if err != nil {
		t.Fatalf("start fake Kafka: %v", err)
	}
	f := &Fake{Cluster: c}
	f.closing, f.beginClose = context.WithCancel(context.Background())
	t.Cleanup(f.Close)
	f.admin, err = kgo.NewClient(kgo.SeedBrokers(c.ListenAddrs()...), kgo.Dialer(simnet.Dial), kgo.DisableClientMetrics())
	if err != nil {
		t.Fatalf("start admin client: %v", err)
	}
	t.Cleanup(f.admin.Close)
	return f
}

// Close wakes the control functions that sleep, and then closes the cluster. One that kfake's own Close wakes takes a lock and
// keeps it. The cluster's loop may then wait for that lock, which stops simulated time for good.
func (f *Fake) Close() {
	f.mu.Lock()
	f.beginClose()
	f.mu.Unlock()
	f.sleeping.Wait()
	f.Cluster.Close()
}

// SleepControl lets the cluster serve other connections until wait returns or Close is called.
func (f *Fake) SleepControl(wait func()) {
	if !f.addSleeper() {
		return
	}
	defer f.sleeping.Done()
	f.Cluster.SleepControl(func() {
		asleep, wake := context.WithCancel(f.closing)
		go func() {
			defer wake()
			wait()
		}()
		<-asleep.Done()
	})
}

func (f *Fake) addSleeper() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.closing.Err() != nil {
		return false
	}
	f.sleeping.Add(1)
	return true
}

// FakePair starts two fake clusters, source and target, with ids of their own.
func FakePair(t testing.TB, opts ...kfake.Opt) (src, dst *Fake) {
	t.Helper()
	with := func(id string) []kfake.Opt { return append([]kfake.Opt{kfake.ClusterID(id)}, opts...) }
	return NewFake(t, with("fake-source")...), NewFake(t, with("fake-target")...)
}

// Brokers returns the addresses for clients.
func (f *Fake) Brokers() []string { return f.ListenAddrs() }

// Admin returns a client for raw requests.
func (f *Fake) Admin() *kgo.Client { return f.admin }

// NewClient returns a client of a cluster, closed by t.Cleanup. It connects as Admin does, also on simulated time.
func NewClient(t testing.TB, c Target, opts ...kgo.Opt) *kgo.Client {
	t.Helper()
	client, err := kgo.NewClient(slices.Concat(seeds(c), []kgo.Opt{kgo.WithDecompressor(decompressor{kgo.DefaultDecompressor()})}, opts)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return client
}
