package replicator

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/simnet"
)

func TestLane_ChangesItsConnectionOnlyWithNothingInFlight(t *testing.T) {
	t.Parallel()
	m, l, first := provenLane(t)
	extra := &sender{pool: m.senders, route: route{slot: 1}}
	feed(t, l, 101, 1, 1)
	o := l.take(first)
	l.slot.Store(1)
	if l.take(first) != nil || l.take(extra) != nil {
		t.Fatal("a lane that is to move sent a batch while one was in flight")
	}
	l.settle(o, 11, nil)
	if l.take(first) != nil || l.take(extra) == nil {
		t.Fatal("the next batch does not go over the new connection")
	}
}

// farLine is the way to a cluster over connections that carry 100 KiB in a round trip of 50 ms.
type farLine struct {
	open    atomic.Int64
	full    atomic.Bool // no further connection is accepted
	refused atomic.Int64
}

func (l *farLine) dialer(t *testing.T, c *kafkatest.Fake) dialer {
	proxy := kafkatest.NewDistanceProxy(t, c.Brokers()[0], kafkatest.Distance{RoundTrip: 50 * time.Millisecond, MaxInFlight: 100 << 10})
	return func(ctx context.Context, network, _ string) (net.Conn, error) {
		if l.full.Load() {
			l.refused.Add(1)
			return nil, &net.OpError{Op: "dial", Net: network, Err: syscall.ECONNREFUSED}
		}
		conn, err := simnet.Dial(ctx, network, proxy)
		if err != nil {
			return nil, err
		}
		l.open.Add(1)
		return &countedConn{Conn: conn, open: &l.open}, nil
	}
}

type countedConn struct {
	net.Conn
	open   *atomic.Int64
	closed atomic.Bool
}

func (c *countedConn) Close() error {
	if !c.closed.Swap(true) {
		c.open.Add(-1)
	}
	return c.Conn.Close()
}

func (m *Manager) extraFetchers() (n int) {
	m.fetchers.mu.Lock()
	defer m.fetchers.mu.Unlock()
	for _, fs := range m.fetchers.byBroker {
		n += len(slices.DeleteFunc(slices.Clone(fs), func(f *fetcher) bool { return !f.extra }))
	}
	return n
}

// farFakes is a link of four partitions with one side behind a farLine, and a clock that a test can put forward.
type farFakes struct {
	*fakes
	line  farLine
	ahead atomic.Int64
	extra func() int // connections on the far side
}

const farPartitions = 4

func onEachSide(t *testing.T, test func(*testing.T, *farFakes)) {
	for _, side := range []string{sideSource, sideTarget} {
		t.Run(side, func(t *testing.T) {
			t.Parallel()
			src, dst := kafkatest.FakePair(t, kfake.NumBrokers(1), kfake.SeedTopics(farPartitions, "orders"))
			f := &farFakes{fakes: &fakes{t: t, src: src, dst: dst, topic: "orders"}}
			f.change = func(o *Options) {
				o.Now = func() time.Time { return time.Now().Add(time.Duration(f.ahead.Load())) }
			}
			if side == sideSource {
				f.srcDial, f.extra = f.line.dialer(t, src), func() int { return f.m.extraFetchers() }
			} else {
				f.dstDial, f.extra = f.line.dialer(t, dst), func() int { return len(f.m.senders.extra()) }
			}
			f.start()
			f.offer()
			f.copyAFew()
			kafkatest.Eventually(t, fakePatience, func() (bool, string) {
				return f.m.load.Source.Buffer.Load() != nil && f.m.load.Target.Buffer.Load() != nil, "the round trips are not measured"
			})
			test(t, f)
			f.copyAFew()
			kafkatest.MustEqual(t, src, dst, []kafkatest.Pair{{Src: f.topic, Dst: f.topic}})
		})
	}
}

func (f *farFakes) copyAFew() {
	for p := range int32(farPartitions) {
		f.produce(p, 3)
		f.copied(p)
	}
}

// copyBacklogsUntil has the link copy backlogs of 4 MB until done says so. On a busy machine the first may arrive too slowly to be one.
func (f *farFakes) copyBacklogsUntil(done func() bool) {
	random := rand.NewChaCha8([32]byte{})
	for range 10 {
		var records []*kgo.Record
		for i := range int32(64) {
			value := make([]byte, 60<<10)
			_, _ = random.Read(value) // never fails
			records = append(records, &kgo.Record{Topic: f.topic, Partition: i % farPartitions, Value: value})
		}
		cl, err := kgo.NewClient(kgo.SeedBrokers(f.src.Brokers()...), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchMaxBytes(64<<10))
		if err != nil {
			f.t.Fatal(err)
		}
		err = cl.ProduceSync(f.t.Context(), records...).FirstErr()
		if cl.Close(); err != nil {
			f.t.Fatal(err)
		}
		for p := range int32(farPartitions) {
			f.copied(p)
		}
		if done() {
			return
		}
	}
	f.t.Fatal("ten backlogs were copied without asking for another connection")
}

func TestSpread_OpensConnectionsAndGivesThemBack(t *testing.T) {
	t.Parallel()
	onEachSide(t, func(t *testing.T, f *farFakes) {
		var opened int
		var connections int64
		f.copyBacklogsUntil(func() bool {
			f.copyAFew() // an extra sender dials only when it has a batch
			connections, opened = f.line.open.Load(), f.extra()
			return opened > 0
		})
		kafkatest.Eventually(t, fakePatience, func() (bool, string) {
			connections = max(connections, f.line.open.Load())
			if f.extra() > 0 {
				f.ahead.Add(int64(time.Second))
			}
			left, open := f.extra(), f.line.open.Load()
			return left == 0 && open <= connections-int64(opened), fmt.Sprintf("%d of %d extra connections are left, %d in all", left, opened, open)
		})
	})
}

// Brokers limit connections (max.connections.per.ip), and managed ones do so by default.
//
//lockstep:race
func TestSpread_BrokerAcceptsNoMoreConnections(t *testing.T) {
	t.Parallel()
	onEachSide(t, func(t *testing.T, f *farFakes) {
		f.line.full.Store(true)
		f.copyBacklogsUntil(func() bool {
			return f.m.load.Source.Refused.Within(time.Now(), time.Hour) || f.m.load.Target.Refused.Within(time.Now(), time.Hour)
		})
		if f.line.refused.Load() == 0 {
			t.Error("no connection was refused")
		}
		f.line.full.Store(false)
	})
}
