package kafka

import (
	"context"
	"net"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"lockstep/config"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/simnet"
)

// dialThroughProxies reaches each broker through a proxy of its own. The first broker is the seed.
func dialThroughProxies(t *testing.T, brokers []string) (*Cluster, []*kafkatest.Proxy) {
	t.Helper()
	var proxies []*kafkatest.Proxy
	byPort := make(map[string]string)
	for _, addr := range brokers {
		p := kafkatest.NewProxy(t, addr)
		_, port, _ := net.SplitHostPort(addr)
		proxies, byPort[port] = append(proxies, p), p.Addr()
	}
	dial := func(ctx context.Context, network, addr string) (net.Conn, error) {
		_, port, _ := net.SplitHostPort(addr)
		return simnet.Dial(ctx, network, byPort[port])
	}
	return dialConfig(t, config.Cluster{Name: "far", Brokers: brokers[:1]}, Options{Dialer: dial}), proxies
}

func TestRoundTrip_IsThatOfTheFarthestBroker(t *testing.T) {
	t.Parallel()
	c, proxies := dialThroughProxies(t, newFake(t).ListenAddrs())
	proxies[2].Delay(35 * time.Millisecond)
	if d, err := c.RoundTrip(t.Context()); err != nil || d < 70*time.Millisecond {
		t.Errorf("round trip %v, %v; want at least 70ms", d, err)
	}
}

func TestRoundTripAndSocketBuffer_SkipADeadBroker(t *testing.T) {
	t.Parallel()
	for name, kill := range map[string]func(*kafkatest.Proxy, bool){"refusing": (*kafkatest.Proxy).Refuse, "silent": (*kafkatest.Proxy).Drop} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kafkatest.Simulate(t, func(t *testing.T) {
				fake := newFake(t, kfake.BrokerConfigs(map[string]string{SendBufferConfig: "65536"}))
				c, proxies := dialThroughProxies(t, fake.ListenAddrs())
				proxies[1].Delay(10 * time.Millisecond)
				kill(proxies[2], true)
				if d, err := c.RoundTrip(t.Context()); err != nil || d < 20*time.Millisecond {
					t.Errorf("round trip %v, %v; want at least 20ms", d, err)
				}
				if n, known := c.SocketBuffer(t.Context(), SendBufferConfig); n != 65536 || !known {
					t.Errorf("socket buffer %d, known: %v", n, known)
				}
			})
		})
	}
}

//lockstep:race
func TestRoundTripAndSocketBuffer_UnreachableCluster(t *testing.T) {
	t.Parallel()
	proxy := kafkatest.NewProxy(t, newFake(t).ListenAddrs()[0])
	proxy.Refuse(true)
	c := dialConfig(t, config.Cluster{Name: "gone", Brokers: []string{proxy.Addr()}}, Options{Timeout: 200 * time.Millisecond})
	if d, err := c.RoundTrip(t.Context()); err == nil || d != 0 {
		t.Errorf("round trip %v, %v; want an error", d, err)
	}
	if n, known := c.SocketBuffer(t.Context(), SendBufferConfig); n != DefaultSocketBuffer || known {
		t.Errorf("socket buffer %d, known: %v", n, known)
	}
}

//lockstep:race
func TestSocketBuffer_Values(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]struct {
		bytes int64
		known bool
	}{"-1": {-1, true}, "8388608": {8 << 20, true}, "hidden": {DefaultSocketBuffer, false}} {
		c := dialFake(t, newFake(t, kfake.BrokerConfigs(map[string]string{ReceiveBufferConfig: text})), Options{})
		if n, known := c.SocketBuffer(t.Context(), ReceiveBufferConfig); n != want.bytes || known != want.known {
			t.Errorf("%s: socket buffer %d, known: %v", text, n, known)
		}
	}
}

func TestReal_RoundTripAndSocketBuffer(t *testing.T) {
	t.Parallel()
	kafkatest.EachVersion(t, func(t *testing.T, kc *kafkatest.Cluster) {
		c, proxies := dialThroughProxies(t, kc.Brokers())
		proxies[0].Delay(35 * time.Millisecond)
		if d, err := c.RoundTrip(t.Context()); err != nil || d < 70*time.Millisecond {
			t.Errorf("round trip %v, %v; want at least 70ms", d, err)
		}
		for _, name := range []string{SendBufferConfig, ReceiveBufferConfig} {
			if n, known := c.SocketBuffer(t.Context(), name); n != DefaultSocketBuffer || !known {
				t.Errorf("%s is %d, known: %v; want Kafka's default", name, n, known)
			}
		}
	})
}
